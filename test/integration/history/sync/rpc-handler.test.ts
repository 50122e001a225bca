import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished, test, vi } from 'vitest'
import { HistoryDb } from '../../../../src/history/storage/history-db.ts'
import { createHistoryRpcServer } from '../../../../src/history/sync/rpc-handler.ts'
import { historyStatsRoute } from '../../../../src/protocol/history/routes.ts'

async function requestStats(getDb: () => HistoryDb) {
  const log = { debug: vi.fn(), info: vi.fn(), warning: vi.fn(), error: vi.fn() }
  const server = createHistoryRpcServer(getDb, ':memory:', log, () => {}).listen(0, '127.0.0.1')
  onTestFinished(() => server.close().closeAllConnections())
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  const response = await fetch(`http://127.0.0.1:${port}${historyStatsRoute.path}`, { method: 'POST' })
  return { status: response.status, problem: await response.json(), errors: log.error.mock.calls.flat() }
}

test('an empty history is reported as unavailable, and nothing is logged', async () => {
  const db = new HistoryDb(':memory:')
  onTestFinished(() => db.close())
  expect(await requestStats(() => db)).toMatchObject({
    status: 503,
    problem: { code: 'unavailable' },
    errors: [],
  })
})

test('a bug is reported as an internal error, and logged with its stack', async () => {
  expect(await requestStats(() => undefined as never)).toMatchObject({
    status: 500,
    problem: { code: 'internal-error' },
    errors: [expect.stringContaining('at readHistoryStats')],
  })
})
