import fc from 'fast-check'
import { afterEach, expect, onTestFinished, test, vi } from 'vitest'
import { createLabAgent } from '../../../../lab/cluster/synthetic-agent.ts'
import { readLog } from '../../../../lab/verify/read-log.ts'
import { PacedUpdateBacklog } from '../../../../src/agent/diff/paced-update-backlog.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import type { Table } from '../../../../src/tables/core/table.ts'
import { findTable } from '../../../../src/tables/index.ts'
import { createTempDir } from '../../../support/agent/helpers.ts'
import { startStore } from '../../../support/redis.ts'
import { until } from '../../../support/until.ts'

afterEach(() => void vi.useRealTimers())

const createRow = ({ fields, keys }: Table, key: string) =>
  Object.fromEntries(fields.map((field) => [field, keys.includes(field) ? key : null]))

test('a link change overtakes most of 20,000 queued routes, which stay unreadable until delivered', async () => {
  const store = await startStore()
  const route = findTable('route')!
  const link = findTable('link')!
  const keys = buildStoreKeys(store.secrets.prefix)
  let firstAgentRecord: Promise<Record<string, string>> | undefined
  const agent = createLabAgent({
    host: 'exit01',
    root: createTempDir(),
    servers: [store.address!],
    heartbeatMs: 600_000,
    observer: {
      acknowledged(seq) {
        if (seq > 0) firstAgentRecord ??= store.admin.hgetall(keys.agent('exit01'))
      },
    },
    createSource: ({ onRows }) => ({
      unreadable: { route: { since: 1, why: 'not read yet' }, link: { since: 1, why: 'ip hung' } },
      start() {
        onRows(
          route,
          Array.from({ length: 20_000 }, (_, i) => createRow(route, String(i))),
        )
        onRows(link, [createRow(link, 'swp1')])
        Object.assign(this, { unreadable: {} })
      },
      readAll() {},
      async stop() {},
    }),
  })
  onTestFinished(() => agent.stop().finally(() => store.stop()))
  agent.start()
  await until(
    'all routes are stored',
    async () => (await store.admin.hlen(keys.state('route', 'exit01'))) === 20_000,
  )
  const entries = await readLog(store.admin, keys.log)
  const linkIndex = entries.findIndex(({ text }) => text.includes('swp1'))
  expect(linkIndex).toBeGreaterThanOrEqual(0)
  expect(linkIndex).toBeLessThan(entries.length / 4)
  expect(JSON.stringify(await firstAgentRecord)).toMatch(/not read yet.*ip hung/)
  await expect.poll(() => store.admin.hget(keys.agent('exit01'), 'info')).not.toContain('not read yet')
})

test('spools each payload once and in table order, for any sequence of adds and acknowledgments', () => {
  const sizes = fc.array(fc.constantFrom(10, 100_000, 250_000), { maxLength: 5 })
  const step = fc.oneof(fc.tuple(fc.constantFrom('route', 'mac'), sizes), fc.nat(4))
  fc.assert(
    fc.property(fc.array(step), (steps) => {
      const added: string[] = []
      const spooled: string[] = []
      const backlog = new PacedUpdateBacklog((payload) => spooled.push(payload.slice(0, 10).trim()))
      for (const action of steps) {
        if (typeof action === 'number') backlog.onAcknowledged(action)
        else {
          const names = action[1].map((_, i) => `${action[0]}${added.length + i}`)
          added.push(...names)
          backlog.add(
            action[0],
            names.map((name, i) => name.padEnd(action[1][i]!)),
          )
        }
      }
      backlog.flush()
      for (const table of ['route', 'mac']) {
        const filterTable = (names: string[]) => names.filter((name) => name.startsWith(table))
        expect(filterTable(spooled)).toEqual(filterTable(added))
      }
      expect(backlog).toMatchObject({ size: 0, count: 0, tables: [] })
    }),
  )
})

test('flushes after 10 s without progress and preserves the age of each payload', () => {
  vi.useFakeTimers()
  const ages: number[] = []
  new PacedUpdateBacklog((_, ageMs) => ages.push(ageMs)).add('route', Array(3).fill('x'.repeat(200_000)))
  expect(ages).toEqual([0])
  vi.advanceTimersByTime(10_000)
  expect(ages).toEqual([0, 10_000, 10_000])
})

test('flushes after a minute even if a slow store makes steady progress', () => {
  vi.useFakeTimers()
  const backlog = new PacedUpdateBacklog(() => {})
  backlog.add('route', Array(100).fill('x'.repeat(200_000)))
  for (let seconds = 5; seconds <= 60; seconds += 5) {
    expect(backlog.count).toBeGreaterThan(0)
    vi.advanceTimersByTime(5000)
    backlog.onAcknowledged(0)
  }
  expect(backlog.count).toBe(0)
})

test('holds at most 48 MiB in memory', () => {
  const backlog = new PacedUpdateBacklog(() => {})
  onTestFinished(() => backlog.flush())
  backlog.add('route', Array(400).fill('x'.repeat(2 ** 18)))
  expect(backlog.size).toBe(48 * 2 ** 20)
})
