import { readdirSync, readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { expect, it } from 'vitest'
import { LIMITED_SOURCES, LIMITS } from '../../support/limits.ts'

const tests = readdirSync(resolve(import.meta.dirname, '../..'), { recursive: true, withFileTypes: true })
  .filter(({ name }) => name.endsWith('.test.ts'))
  .map(({ parentPath, name }) => readFileSync(join(parentPath, name), 'utf8'))

/** A name in a title or a comment does not count. The linter rejects an import that is not used. */
function usesValue(test: string, { file, name }): boolean {
  const isShared = LIMITS.some((other) => other.name === name && other.file !== file)
  const read = `'${name}'${isShared ? `,\\s*'${file}'` : ''}`
  const imported = `import \\{[^}]*\\b${name}\\b[^}]*\\} from '[^']*/${file}\\.ts'`
  return new RegExp(`${read}|${imported}`).test(test)
}

it('a test uses the value of each limit of the model and the checks, to show what happens around it', () => {
  const untested = LIMITS.filter((limit) => !tests.some((test) => usesValue(test, limit)))
  expect(untested.map(({ file, name }) => `${file} ${name}`)).toEqual([])
})

it('no limit is declared in a form that the test above would miss', () => {
  const hidden = LIMITED_SOURCES.flatMap(({ file, text }) =>
    [...text.matchAll(/\bconst ([[{][^=\n]*\bMAX_\w+|(?:MAX_\w+|\w+_LIMITS?):)/g)].map(
      ([, name]) => `${file} ${name}`,
    ),
  )
  expect(hidden).toEqual([])
})
