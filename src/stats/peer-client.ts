import { z } from 'zod'
import { ApiError, apiErrors } from '../model/messages/errors.ts'
import { parseEntryTime } from '../model/protocol/entry-id.ts'
import { fetchPeerAddresses } from '../platform/net/peer-addresses.ts'
import { callDaemon } from '../platform/net/rpc-client.ts'
import type { SampleInventory, StatsPeers } from './backfill.ts'
import type { InfluxStore, SampleRange } from './influx/store.ts'

/** How long counting a day's samples, or sending a few thousand, may take; milliseconds. */
const REQUEST_TIMEOUT_MS = 30_000

/** A day, in milliseconds: everybody on the other server may have it asked. */
const MAX_RANGE_MS = 24 * 3600 * 1000

/**
 * The most that is taken of another server's samples, in bytes; cts-auth, which brings them, takes as much.
 */
const SAMPLES_BYTES = 128_000_000

/** What cts-auth answers; it has seen to the limits of what another server says (model/protocol/peer.ts). */
const responseSchemas = {
  holding: z.object({ counts: z.array(z.tuple([z.int(), z.int()])), upTo: z.number() }),
  points: z.object({ points: z.array(z.string()) }),
}

/** What a server is asked of its statistics, by another one of its cluster. */
export type StatsPeerRequest = SampleRange & { readonly what: 'holding' | 'points' }

/** Answers another server's question from this server's InfluxDB. Rejects with a sentence. */
export async function handleStatsPeerRequest(
  database: InfluxStore,
  { what, from, to }: StatsPeerRequest,
): Promise<object> {
  if (!Number.isSafeInteger(from) || !Number.isSafeInteger(to) || to - from > MAX_RANGE_MS)
    throw new ApiError(
      apiErrors.create('malformed', { problem: 'the time range is invalid or longer than one day' }),
    )
  const range = { from, to }
  if (what === 'points') return { points: await database.readPoints(range) }
  const [counts, checkpoint] = await Promise.all([database.countByMinute(range), database.readCheckpoint()])
  return { counts, upTo: parseEntryTime(checkpoint?.id ?? '0-0') } satisfies SampleInventory
}

/**
 * The other servers, asked by way of this server's cts-auth: it alone has the key with which servers know
 * each other.
 */
export function createStatsPeers(ctsAuthSocket: string): StatsPeers {
  const request = <T>(server: string, body: StatsPeerRequest, as: z.ZodType<T>) =>
    callDaemon(ctsAuthSocket, '/v1/stats/ask', { server, ...body }, REQUEST_TIMEOUT_MS, {
      maxBytes: SAMPLES_BYTES,
      schema: as,
    })
  return {
    list: () => fetchPeerAddresses(ctsAuthSocket),
    fetchInventory: (server, range) =>
      request(server, { what: 'holding', ...range }, responseSchemas.holding),
    fetchPoints: async (server, range) =>
      (await request(server, { what: 'points', ...range }, responseSchemas.points)).points,
  }
}
