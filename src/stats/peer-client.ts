import { z } from 'zod'
import { callRoute } from '../http/client/call-route.ts'
import { fetchPeerAddresses } from '../http/client/peer-addresses.ts'
import { parseEntryTime } from '../protocol/core/entry-id.ts'
import { ApiError, apiErrors } from '../protocol/messages/errors.ts'
import { relayStatsRoute } from '../protocol/query/relay-routes.ts'
import type { StatsPeers, StoredSampleCounts } from './backfill.ts'
import type { SampleTimeRange } from './sample-archive.ts'
import type { StatsStore } from './store.ts'

/** Allows for counting a day's samples, or transferring a few thousand. */
const REQUEST_TIMEOUT_MS = 30_000

/** Bounds the cost of a request, since any user on a peer can trigger one. */
const MAX_RANGE_MS = 24 * 3600 * 1000

/** The response limit. It matches that of cts-auth, which relays the samples. */
const MAX_RESPONSE_BYTES = 128_000_000

/** cts-auth has already enforced the size limits on the peer's response (protocol/cluster/peer.ts). */
const responseSchemas = {
  holding: z.object({
    counts: z.array(z.tuple([z.int(), z.int()])),
    upTo: z.number(),
  }),
  points: z.object({ points: z.array(z.string()) }),
}

type StatsPeerRequest = SampleTimeRange & { readonly what: 'holding' | 'points'; readonly gauges?: boolean }

/** Serves a peer's backfill request from the local store. */
export async function handleStatsPeerRequest(store: StatsStore, request: StatsPeerRequest): Promise<object> {
  const { what, from, to, gauges } = request
  if (!Number.isSafeInteger(from) || !Number.isSafeInteger(to) || to - from > MAX_RANGE_MS)
    throw new ApiError(
      apiErrors.create('malformed', { problem: 'the time range is invalid or longer than one day' }),
    )
  const range = { from, to }
  if (what === 'points') return { points: await (gauges ? store.gauges : store).readPoints(range) }
  if (gauges) {
    const [counts, upTo = 0] = await Promise.all([
      store.gauges.countByMinute(range),
      store.gauges.readProgress(),
    ])
    return { counts, upTo, gauges }
  }
  const [counts, checkpoint] = await Promise.all([store.countByMinute(range), store.readCheckpoint()])
  return { counts, upTo: parseEntryTime(checkpoint?.id ?? '0-0') } satisfies StoredSampleCounts
}

/** Queries the peers through the local cts-auth, the only process with the key to authenticate to them. */
export function createStatsPeers(ctsAuthSocket: string, archive: 'counters' | 'gauges'): StatsPeers {
  const selector = archive === 'gauges' ? { gauges: true } : {}
  const request = <T>(server: string, body: StatsPeerRequest, schema: z.ZodType<T>) =>
    callRoute(ctsAuthSocket, relayStatsRoute, { server, ...body, ...selector }, REQUEST_TIMEOUT_MS, {
      maxBytes: MAX_RESPONSE_BYTES,
      schema,
    })
  return {
    list: () => fetchPeerAddresses(ctsAuthSocket),
    fetchInventory: (server, range) =>
      request(server, { what: 'holding', ...range }, responseSchemas.holding),
    fetchPoints: async (server, range) =>
      (await request(server, { what: 'points', ...range }, responseSchemas.points)).points,
  }
}
