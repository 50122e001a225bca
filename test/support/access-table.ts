import { readFileSync } from 'node:fs'
import { join } from 'node:path'

/** Returns the rows of a table in test/fixtures/access, without its comments. Each row is a list of cells. */
export function readAccessTable(name: 'admin-api' | 'rest-api'): string[][] {
  const text = readFileSync(join(import.meta.dirname, '../fixtures/access', `${name}.txt`), 'utf8')
  return text
    .split('\n')
    .filter((line) => line !== '' && !line.startsWith('#'))
    .map((line) => line.split(' | ').map((cell) => cell.trim()))
}
