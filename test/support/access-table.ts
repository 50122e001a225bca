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

/** Lists the routes of the admin API that need a role of a person, and whether operators may use them. */
export function listPrivilegedRoutes(): { readonly path: string; readonly isForOperators: boolean }[] {
  return readAccessTable('admin-api').flatMap(([path, body, results]) => {
    const [, operator, , service] = results.split(' ')
    return body === '{}' && service === '-' ? { path, isForOperators: operator !== '-' } : []
  })
}
