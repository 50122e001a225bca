import { existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { GENERATED_SETTING_LISTS } from '../../../scripts/docs/setting-lists.ts'
import { SETTING_NAMES } from '../../../src/settings/index.ts'
import { readRepoFile } from '../../support/markdown.ts'

const directory = join(import.meta.dirname, '../../../src/settings')

it('the index lists every directory once', () => {
  const names = readdirSync(directory, { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map(({ name }) => name)
  expect([...SETTING_NAMES, 'framework'].sort()).toEqual(names.sort())
})

it.each(Object.entries(GENERATED_SETTING_LISTS))('%s is up to date', (file, render) => {
  expect(readRepoFile(file), `${file} is stale. To update it, run: npm run docs`).toBe(render())
})

// A catalog merges these files, so a repeated code would replace the earlier message unnoticed.
it.each([
  ['errors.ts', 'Errors'],
  ['command-results.ts', 'Results'],
])('no setting repeats a code of %s or of another setting', async (catalogFile, suffix) => {
  const catalogSource = readRepoFile(`src/protocol/messages/${catalogFile}`)
  const codes = [...catalogSource.matchAll(/^ {2}'?([a-z-]+)'?: \w+\(/gm)].map((match) => match[1])
  for (const name of SETTING_NAMES) {
    const file = join(directory, `../protocol/messages/settings/${name}.ts`)
    if (!existsSync(file)) continue
    const exports: Record<string, object> = await import(file)
    for (const [key, templates] of Object.entries(exports))
      if (key.endsWith(suffix)) codes.push(...Object.keys(templates))
  }
  expect(codes.length).toBeGreaterThan(100)
  expect(codes.filter((code, index) => codes.indexOf(code) < index)).toEqual([])
})
