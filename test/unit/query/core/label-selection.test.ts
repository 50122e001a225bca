import { expect, test } from 'vitest'
import { toErrorReply } from '../../../../src/http/reply.ts'
import type { QueryDataSources } from '../../../../src/query/core/handler.ts'
import { resolveSelector } from '../../../../src/query/core/label-selection.ts'

const NOW = 1e12

test.each<[string, number, boolean, string]>([
  ['a current server', NOW, true, 'no-selected-node'],
  ['a stale server', NOW - 3_600_000, true, 'unavailable'],
  ['a server that has never synced', 0, true, 'unavailable'],
  ['a stale server, for a query without sites', 0, false, 'no-selected-node'],
])('a label that selects no node on %s', async (_, markerTime, forSite, code) => {
  const fakeStore = { agents: async () => [], health: async () => ({ markerTime, isMaster: false }) }
  const params = { hostname: 'role=leaf', args: {}, ...(forSite && { forSite }) }
  const error = await resolveSelector(params, { store: fakeStore } as unknown as QueryDataSources, NOW).catch(
    (reason: unknown) => reason,
  )
  expect(toErrorReply(error, { warning() {}, error() {} }).problem?.code).toBe(code)
})
