import { execFileSync } from 'node:child_process'
import { expect } from 'vitest'

const SCRIPT = `
import json, sys
from junitparser import JUnitXml
xml = JUnitXml.fromstring(sys.stdin.buffer.read())
declared = [xml.tests, xml.failures, xml.errors]
cases = [[c.name, "".join(f"{type(r).__name__}: {r.message}" for r in c.result) or "Passed"] for s in xml for c in s]
xml.update_statistics()
print(json.dumps([cases, declared, [xml.tests, xml.failures, xml.errors]]))`

/**
 * Parses a report with Debian's junitparser, and expects right totals and unique names.
 * @returns the outcome of each case by its name, such as `Passed` or `Failure: <message>`
 */
export function parseJunit(xml: string): Record<string, string> {
  const [cases, declared, counted] = JSON.parse(
    execFileSync('/usr/bin/python3', ['-c', SCRIPT], { input: xml, encoding: 'utf8' }),
  )
  const outcomes = Object.fromEntries(cases)
  expect(declared).toEqual(counted)
  expect(Object.keys(outcomes)).toHaveLength(cases.length)
  return outcomes
}
