import { expect, it, onTestFinished, vi } from 'vitest'
import { resolvePaths } from '../../../../src/base/platform/paths.ts'
import { compactHostLog } from '../../../../src/history/ingest/compactor.ts'
import { pruneHostBefore } from '../../../../src/history/maintenance/size-retention.ts'
import { PointInTimeReader } from '../../../../src/history/read/point-in-time-reader.ts'
import { HistoryDb } from '../../../../src/history/storage/history-db.ts'
import { QueryExecutor } from '../../../../src/query/service/executor.ts'
import type { QueryArguments } from '../../../../src/tables/core/table.ts'
import { HOUR, NOW } from '../../../support/query/fake-reader.ts'
import { HistoryFixture } from '../../../support/query/history-fixture.ts'

/** Records enough routes for a stream. `prune` deletes those of the last host at the queried time. */
function setUp() {
  const history = new HistoryFixture(NOW - 5 * HOUR)
  const paths = { ...resolvePaths('/nowhere'), history: history.path }
  const executor = new QueryExecutor({ paths, address: 'ts01' })
  onTestFinished(() => {
    executor.close()
    history.close()
  })
  const buildRoutes = (length: number, protocol: string) => ({
    route: Array.from({ length }, (_, i) => ({
      vrf: 'default',
      prefix: `10.0.${i >> 8}.${i & 255}/32`,
      type: 'unicast',
      metric: 20,
      protocol,
      nexthops: [],
    })),
  })
  history.add(NOW - 4 * HOUR, 'leaf1', buildRoutes(10, 'x'.repeat(2 ** 20)))
  history.add(NOW - 4 * HOUR, 'leaf2', buildRoutes(1, 'bgp'))
  history.add(NOW - 4 * HOUR, 'leaf3', buildRoutes(500, 'bgp'))
  history.add(NOW - 2 * HOUR, 'leaf3', buildRoutes(1, 'ospf'))
  compactHostLog(history.file, 'leaf3', NOW)
  const execute = (args: QueryArguments) => {
    const request = { question: 'ip-routes', args: { ...args, json: true } } as const
    return executor.execute({ request, at: args.around ? NOW - 3 * HOUR : NOW, now: NOW, isHistorical: true })
  }
  return { execute, prune: () => pruneHostBefore(history.file, 'leaf3', NOW - HOUR) }
}

it("fails a streamed result if a host's history is pruned before it is read", async () => {
  const { execute, prune } = setUp()
  const whole = await Array.fromAsync((await execute({ around: true })).chunks!)
  expect(JSON.parse(whole.join('')).route).toHaveLength(511)
  const { chunks } = await execute({ around: true })
  expect(prune()).toBe(1)
  const countRows = async () => JSON.parse((await Array.fromAsync(chunks!)).join('')).route.length
  await expect(countRows()).rejects.toThrow('part of the history was deleted')
})

it("warns if a host's history is pruned during a count", async () => {
  const { execute, prune } = setUp()
  const { scan } = PointInTimeReader.prototype
  vi.spyOn(PointInTimeReader.prototype, 'scan').mockImplementationOnce(function (
    this: PointInTimeReader,
    ...args
  ) {
    prune()
    return scan.apply(this, args)
  })
  const { count, notes = [] } = JSON.parse((await execute({ around: true, count: true })).body)
  expect([count, JSON.stringify(notes)]).toEqual([11, expect.stringContaining('was pruned')])
})

it("warns if a host's history is pruned during a count of changes", async () => {
  const { execute, prune } = setUp()
  // This happens while the first host is read.
  vi.spyOn(HistoryDb.prototype, 'hasEntryBetween').mockImplementationOnce(() => prune() > 0)
  const range = { 'text-time': '270m', 'text-endtime': 'now' }
  const { count, notes = [] } = JSON.parse((await execute({ changes: true, count: true, ...range })).body)
  expect([count, JSON.stringify(notes)]).toEqual([11, expect.stringContaining('was pruned')])
})
