import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { Agent } from '../../../src/agent/agent.ts'
import { readFileIfExists } from '../../../src/platform/files.ts'
import { resolvePaths } from '../../../src/platform/paths.ts'
import { REDIS_PORT } from '../../../src/store/client/constants.ts'
import { buildStoreKeys } from '../../../src/store/client/keys.ts'
import type { LocalStoreReader } from '../../../src/store/read/reader.ts'
import type { Row, Table } from '../../../src/tables/core/table.ts'
import { linkTable } from '../../../src/tables/link/link.ts'
import { freshFolder, recordingLog } from '../../support/agent/helpers.ts'
import { show } from '../../support/query/fake-reader.ts'
import { startStore } from '../../support/redis.ts'
import { inCase } from '../../support/tables/fixtures.ts'

const often = { interval: 20 }
let store: Awaited<ReturnType<typeof startStore>>
let reader: LocalStoreReader

beforeAll(async () => {
  store = await startStore()
  reader = await store.reader()
})
afterAll(() => store.stop())

test('79: a switch whose clock NTP sets by decades: no row is older than it is, whenever it was read and sent', async () => {
  const { clockAtStart } = JSON.parse(inCase('79-clock-step')) as { clockAtStart: number }
  const now = Date.now.bind(Date)
  let wrong = clockAtStart - now()
  const clock = vi.spyOn(Date, 'now').mockImplementation(() => now() + wrong)
  onTestFinished(() => clock.mockRestore())
  const keys = buildStoreKeys(store.secrets.prefix)
  const paths = resolvePaths(freshFolder())
  const log = recordingLog()
  let take: (table: Table, rows: readonly Row[]) => void = () => {}
  const agent = new Agent({
    paths,
    host: 'leaf01',
    servers: [store.address!],
    port: REDIS_PORT,
    heartbeatMs: 300_000,
    log,
    createSource: (onRows) => {
      take = onRows
      return { start: () => {}, readAll: () => {}, stop: async () => {} }
    },
  })
  agent.start()
  onTestFinished(() => agent.stop())
  const blank = Object.fromEntries(linkTable.fields.map((field) => [field, null]))
  const interfaces = (...names: string[]) =>
    names.map((name) => ({ ...blank, interface: name, type: 'swp', state: 'up', vlans: [], members: [] }))
  const shown = async (question: string, key: string) => {
    const request = { question, hostname: 'leaf01', args: { json: true } as const }
    return JSON.parse((await show(request, reader, now())).body)[key] as Record<string, unknown>[]
  }
  const seen = async () => (await shown('interfaces', 'link')).map((row) => row.interface)

  take(linkTable, interfaces('swp1'))
  await expect.poll(seen, often).toEqual(['swp1'])
  // A restore keeps what changes with the agent; meanwhile NTP sets the clock.
  await store.admin.hset(keys.cluster, 'fence', '1')
  take(linkTable, interfaces('swp1', 'swp2'))
  await expect
    .poll(() => JSON.parse(readFileIfExists(paths.agentStatus) ?? '{}').state, often)
    .toBe('searching')
  wrong = 0
  await store.admin.hdel(keys.cluster, 'fence')
  await expect.poll(seen, often).toEqual(['swp1', 'swp2'])
  take(linkTable, interfaces('swp1', 'swp2', 'swp3'))
  await expect.poll(seen, often).toEqual(['swp1', 'swp2', 'swp3'])

  const isOfThisTest = (seconds: unknown) => Math.abs(now() / 1000 - Number(seconds)) < 300
  for (const row of await shown('interfaces', 'link'))
    expect(row.lastChanged, String(row.interface)).toSatisfy(isOfThisTest)
  await expect
    .poll(async () => (await shown('agents', 'agents'))[0]?.agentUptime, often)
    .toSatisfy(isOfThisTest)
  const told = log.lines.filter((line) => line.includes('clock'))
  expect(told).toEqual([
    expect.stringMatching(
      /^WARNING: the clock of this node was set \d+d:.* forward: what is spooled is dated by it$/,
    ),
  ])
  const { since } = JSON.parse(readFileIfExists(paths.agentStatus)!)
  expect(since / 1000).toSatisfy(isOfThisTest)
})
