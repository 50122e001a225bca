import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'

/** Every library would slow down the startup of all commands, and a single file can be copied anywhere. */
it('the CLI bundle requires only Node built-ins', () => {
  const text = readFileSync(join(import.meta.dirname, '../../../dist/netq.cjs'), 'utf8')
  const used = [...text.matchAll(/require\("([^"]+)"\)/g)].map(([, name]) => name!)
  expect(used.length).toBeGreaterThan(5)
  expect(used.filter((name) => !name.startsWith('node:'))).toEqual([])
})
