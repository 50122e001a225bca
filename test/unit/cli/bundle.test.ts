import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'

/** Each library would cost every command its start; and a copy of the program alone runs anywhere. */
it('the command is one file without libraries', () => {
  const text = readFileSync(join(import.meta.dirname, '../../../dist/netq.cjs'), 'utf8')
  const used = [...text.matchAll(/require\("([^"]+)"\)/g)].map(([, name]) => name!)
  expect(used.length).toBeGreaterThan(5)
  expect(used.filter((name) => !name.startsWith('node:'))).toEqual([])
})
