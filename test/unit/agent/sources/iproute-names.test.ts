import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { IprouteNameCache } from '../../../../src/agent/sources/iproute-names.ts'
import { createTempDir } from '../../../support/agent/helpers.ts'

it('notices a table that is named while the agent runs', () => {
  const root = createTempDir()
  const cache = new IprouteNameCache(root)
  expect(cache.refresh(performance.now() + 2000)).toBe(false)
  mkdirSync(join(root, 'etc/iproute2/rt_tables.d'), { recursive: true })
  writeFileSync(join(root, 'etc/iproute2/rt_tables.d/vrf.conf'), '1001 red\n')
  expect(cache.refresh(performance.now() + 4000)).toBe(true)
  expect(cache.names.tables.get(1001)).toBe('red')
})
