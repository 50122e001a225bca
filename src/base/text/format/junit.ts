import { replaceUnprintable } from './table.ts'

export interface JunitCase {
  readonly name: string
  /** An unknown result is an `error`, because CI systems pass a build with skipped cases. */
  readonly verdict: 'passed' | 'failed' | 'unknown' | 'skipped'
  /** One line that says why the case did not pass. */
  readonly message?: string | undefined
  readonly details?: string | undefined
}

export interface JunitSuite {
  readonly name: string
  readonly cases: readonly JunitCase[]
  readonly output?: string | undefined
}

/** Checks are not timed, but some viewers show NaN without this attribute. */
const TIME = 'time="0"'
const ELEMENT_BY_VERDICT = { failed: 'failure', unknown: 'error', skipped: 'skipped' }

/** Formats JUnit XML. A repeated case name gets a number, because CI systems keep one result per name. */
export function formatJunit(suites: readonly JunitSuite[]): string {
  const usedNames = new Set<string>()
  const toUniqueName = (name: string) => {
    let unique = name
    for (let n = 2; usedNames.has(unique); n++) unique = `${name} (${n})`
    usedNames.add(unique)
    return unique
  }
  const lines = suites.flatMap(({ name, cases, output }) => [
    `  <testsuite name="${escapeLine(name)}" ${formatCounts(cases)} skipped="${countCases(cases, 'skipped')}" ${TIME}>`,
    ...cases.map((item) => {
      const names = `classname="${escapeLine(name)}" name="${toUniqueName(escapeLine(item.name))}"`
      return `    <testcase ${names} ${TIME}>${formatResult(item)}</testcase>`
    }),
    ...(output ? [`    <system-out>${escapeLines(output)}</system-out>`] : []),
    '  </testsuite>',
  ])
  const root = `<testsuites name="netq" ${formatCounts(suites.flatMap(({ cases }) => cases))} ${TIME}>`
  return ['<?xml version="1.0" encoding="UTF-8"?>', root, ...lines, '</testsuites>\n'].join('\n')
}

function formatResult({ verdict, message = verdict, details = '' }: JunitCase): string {
  if (verdict === 'passed') return details && `<system-out>${escapeLines(details)}</system-out>`
  const element = ELEMENT_BY_VERDICT[verdict]
  return `<${element} message="${escapeLine(message)}">${escapeLines(details)}</${element}>`
}

const countCases = (cases: readonly JunitCase[], wanted: JunitCase['verdict']) =>
  cases.filter(({ verdict }) => verdict === wanted).length

const formatCounts = (cases: readonly JunitCase[]) =>
  `tests="${cases.length}" failures="${countCases(cases, 'failed')}" errors="${countCases(cases, 'unknown')}"`

const ENTITIES: Readonly<Record<string, string>> = { '&': '&amp;', '<': '&lt;', '>': '&gt;', '"': '&quot;' }

/** XML 1.0 cannot hold control characters, U+FFFE or U+FFFF, even as references. */
const escapeLine = (text: string) =>
  replaceUnprintable(text, () => '?').replace(/[&<>"\ufffe\uffff]/g, (char) => ENTITIES[char] ?? '?')

const escapeLines = (text: string) => text.split('\n').map(escapeLine).join('\n')
