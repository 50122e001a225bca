import { join } from 'node:path'
import { expect, it } from 'vitest'
import { readRepoFile } from '../../support/markdown.ts'

it.each(['Checklist', 'Threat model'])('each line of "%s" names a test that exists', (heading) => {
  const section = readRepoFile('docs/security.md')
    .split(/^## /m)
    .find((text) => text.startsWith(heading))!
  const rows = section.match(/^\| .*/gm)!.slice(1)
  expect(rows.length).toBeGreaterThan(10)
  for (const row of rows) {
    const tests = [...row.matchAll(/\]\((\S+\.test\.ts) "([^"]+)"\)/g)]
    expect(tests, row).not.toEqual([])
    for (const [, file, name] of tests)
      expect(readRepoFile(join('docs', file)).includes(name), name).toBe(true)
  }
})
