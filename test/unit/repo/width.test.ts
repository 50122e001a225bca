import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { stripCodeBlocks } from '../../support/markdown.ts'

const root = join(import.meta.dirname, '../../..')
const COLUMNS = 110
const read = (file: string) => readFileSync(join(root, file), 'utf8')

/** Fixtures are excluded: they keep the output of other programs verbatim. */
const files = execFileSync('git', ['-C', root, 'ls-files'], { encoding: 'utf8' })
  .split('\n')
  .filter((file) => /\.(tsx?|mjs|cjs|lua|md)$/.test(file) && !file.startsWith('test/fixtures/'))

/** Lists overlong comment and prose lines. Tables and code blocks are exempt. */
function findLongLines(file: string): string[] {
  let printed = false
  return read(file)
    .split('\n')
    .flatMap((line, index) => {
      if (/^\s*```/.test(line)) printed = !printed
      const prose = file.endsWith('.md')
        ? !printed && !/^\s*(\||- `)/.test(line)
        : (file.endsWith('.lua') ? /^\s*-- ?(?!\s{4})/ : /^\s*(\/\/|\/?\*) ?(?!\s*\||\s{4})/).test(line)
      return prose && line.length > COLUMNS ? [`${file}:${index + 1}`] : []
    })
}

it('no file has a conflict marker', () => {
  expect(files.filter((file) => /^(<{7}|>{7}) /m.test(read(file)))).toEqual([])
})

it('comments and prose are within 110 columns', () => {
  expect(files.flatMap(findLongLines)).toEqual([])
})

it('a heading does not continue on the next line', () => {
  const joined = (file: string) =>
    [...stripCodeBlocks(read(file)).matchAll(/^#{1,4} .*\n[a-z].*/gm)].map(([lines]) => `${file}: ${lines}`)
  expect(files.filter((file) => file.endsWith('.md')).flatMap(joined)).toEqual([])
})

/** Lists the source files named in comments, or anywhere in a document. */
function listNamedFiles(file: string): string[] {
  const isComment = file.endsWith('.lua') ? /^\s*--/ : /^\s*(\/\/|\/?\*)/
  return read(file)
    .split('\n')
    .filter((line) => file.endsWith('.md') || isComment.test(line))
    .flatMap((line) => line.match(/(?<![\w@.<>*/-])([\w@-]+\/)*[\w-]+(\.[\w-]+)*\.(ts|lua|mjs|md)\b/g) ?? [])
}

it('every file named in a comment or a document exists', () => {
  const ends = new Set(
    files.flatMap((file) => file.split('/').map((_, i, parts) => parts.slice(i).join('/'))),
  )
  const wrong = files.flatMap((file) =>
    listNamedFiles(file)
      .filter((name) => !ends.has(name))
      .map((name) => `${file}: ${name}`),
  )
  expect(wrong).toEqual([])
})
