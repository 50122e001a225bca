import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { Agent } from '../../../src/agent/agent.ts'
import { readFileIfExists } from '../../../src/base/platform/files.ts'
import { resolvePaths } from '../../../src/base/platform/paths.ts'
import { REDIS_PORT } from '../../../src/store/client/constants.ts'
import { buildStoreKeys } from '../../../src/store/client/keys.ts'
import type { LocalStoreReader } from '../../../src/store/read/reader.ts'
import type { Row, Table } from '../../../src/tables/core/table.ts'
import { linkTable } from '../../../src/tables/link/link.ts'
import { createTempDir, recordingLog } from '../../support/agent/helpers.ts'
import { show } from '../../support/query/fake-reader.ts'
import { startStore } from '../../support/redis.ts'
import { caseFixture } from '../../support/tables/fixtures.ts'

const FAST_POLL = { interval: 20 }
let store: Awaited<ReturnType<typeof startStore>>
let reader: LocalStoreReader

beforeAll(async () => {
  store = await startStore()
  reader = await store.reader()
})
afterAll(() => store.stop())

test('row timestamps stay correct when NTP steps the clock by decades', async () => {
  const { clockAtStart } = JSON.parse(caseFixture('79-clock-step')) as { clockAtStart: number }
  const now = Date.now.bind(Date)
  let skewMs = clockAtStart - now()
  const clock = vi.spyOn(Date, 'now').mockImplementation(() => now() + skewMs)
  onTestFinished(() => clock.mockRestore())
  const keys = buildStoreKeys(store.secrets.prefix)
  const paths = resolvePaths(createTempDir())
  const log = recordingLog()
  let emitRows: (table: Table, rows: readonly Row[]) => void = () => {}
  const agent = new Agent({
    paths,
    host: 'leaf01',
    servers: [store.address!],
    port: REDIS_PORT,
    heartbeatMs: 300_000,
    log,
    createSource: ({ onRows }) => {
      emitRows = onRows
      return { start: () => {}, readAll: () => {}, stop: async () => {} }
    },
  })
  agent.start()
  onTestFinished(() => agent.stop())
  const blank = Object.fromEntries(linkTable.fields.map((field) => [field, null]))
  const interfaces = (...names: string[]) =>
    names.map((name) => ({ ...blank, interface: name, type: 'swp', state: 'up', vlans: [], members: [] }))
  const queryRows = async (question: string, key: string) => {
    const request = { question, hostname: 'leaf01', args: { json: true } as const }
    return JSON.parse((await show(request, reader, now())).body)[key] as Record<string, unknown>[]
  }
  const storedInterfaces = async () => (await queryRows('interfaces', 'link')).map((row) => row.interface)

  emitRows(linkTable, interfaces('swp1'))
  await expect.poll(storedInterfaces, FAST_POLL).toEqual(['swp1'])
  // Fence the store as a restore does, so the change stays spooled while NTP steps the clock.
  await store.admin.hset(keys.cluster, 'fence', '1')
  emitRows(linkTable, interfaces('swp1', 'swp2'))
  await expect
    .poll(() => JSON.parse(readFileIfExists(paths.agentStatus) ?? '{}').state, FAST_POLL)
    .toBe('searching')
  skewMs = 0
  await store.admin.hdel(keys.cluster, 'fence')
  await expect.poll(storedInterfaces, FAST_POLL).toEqual(['swp1', 'swp2'])
  emitRows(linkTable, interfaces('swp1', 'swp2', 'swp3'))
  await expect.poll(storedInterfaces, FAST_POLL).toEqual(['swp1', 'swp2', 'swp3'])

  const isRecent = (seconds: unknown) => Math.abs(now() / 1000 - Number(seconds)) < 300
  for (const row of await queryRows('interfaces', 'link'))
    expect(row.lastChanged, String(row.interface)).toSatisfy(isRecent)
  await expect
    .poll(async () => (await queryRows('agents', 'agents'))[0]?.agentUptime, FAST_POLL)
    .toSatisfy(isRecent)
  const clockWarnings = log.lines.filter((line) => line.includes('clock'))
  expect(clockWarnings).toEqual([
    expect.stringMatching(
      /^WARNING: the system clock was stepped \d+d:.* forward; adjusting the timestamps of spooled batches$/,
    ),
  ])
  const { since } = JSON.parse(readFileIfExists(paths.agentStatus)!)
  expect(since / 1000).toSatisfy(isRecent)
})
