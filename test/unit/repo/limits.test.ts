import { readdirSync, readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { expect, it } from 'vitest'
import { LIMITS } from '../../support/limits.ts'

const tests = readdirSync(resolve(import.meta.dirname, '../..'), { recursive: true, withFileTypes: true })
  .filter(({ name }) => name.endsWith('.test.ts'))
  .map(({ parentPath, name }) => readFileSync(join(parentPath, name), 'utf8'))
  .join()

it('a test names each limit of the model and the checks, to show what happens on both sides of it', () => {
  const untested = LIMITS.filter(({ file, name }) => {
    // A name that several files use counts only with its file, as in `readLimit`.
    const isShared = LIMITS.some((other) => other.name === name && other.file !== file)
    const mention = isShared ? `'${name}', '${file}'` : `\\b${name}\\b`
    return !new RegExp(mention).test(tests)
  })
  expect(untested.map(({ file, name }) => `${file} ${name}`)).toEqual([])
})
