import { expect, test } from 'vitest'
import { CollectionHealth } from '../../../src/agent/collect/collection-health.ts'
import { linuxTables } from '../../../src/collect/linux/index.ts'
import { DeviceTables } from '../../../src/poller/device-tables.ts'

/** The masters of all releases refuse a heartbeat that lists more (store/lua/agent-sessions.lua). */
const MAX_UNREADABLE_TABLES = 40

test.each([
  ['a device', () => new DeviceTables({ onRows() {}, onHealthChange() {} }, []).health],
  ['an agent', () => new CollectionHealth(linuxTables, () => {})],
])('the tables of %s fit in a heartbeat when none has been read', (_, createHealth) => {
  const { unreadable } = createHealth()
  expect(unreadable).toHaveProperty('route')
  expect(Object.keys(unreadable).length).toBeLessThanOrEqual(MAX_UNREADABLE_TABLES)
})
