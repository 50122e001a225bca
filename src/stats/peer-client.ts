import { z } from 'zod'
import { Declined, refusals } from '../model/messages/errors.ts'
import { timeOfEntry } from '../model/protocol/entry-id.ts'
import { fetchPeerAddresses } from '../platform/net/peer-addresses.ts'
import { callDaemon } from '../platform/net/rpc-client.ts'
import type { Holding, Others } from './backfill.ts'
import type { Database, Range } from './influx/store.ts'

/** How long counting a day's samples, or sending a few thousand, may take; milliseconds. */
const ANSWER_MS = 30_000

/** A day, in milliseconds: everybody on the other server may have it asked. */
const LONGEST_MS = 24 * 3600 * 1000

/**
 * The most that is taken of another server's samples, in bytes; cts-auth, which brings them, takes as much.
 */
const SAMPLES_BYTES = 128_000_000

/** What cts-auth answers; it has seen to the limits of what another server says (model/protocol/peer.ts). */
const answers = {
  holding: z.object({ counts: z.array(z.tuple([z.int(), z.int()])), upTo: z.number() }),
  points: z.object({ points: z.array(z.string()) }),
}

/** What a server is asked of its statistics, by another one of its cluster. */
export type Question = Range & { readonly what: 'holding' | 'points' }

/** Answers another server's question from this server's InfluxDB. Rejects with a sentence. */
export async function statisticsFor(database: Database, { what, from, to }: Question): Promise<object> {
  if (!Number.isSafeInteger(from) || !Number.isSafeInteger(to) || to - from > LONGEST_MS)
    throw new Declined(
      refusals.of('malformed', { problem: 'that is no range of times, or longer than a day' }),
    )
  const range = { from, to }
  if (what === 'points') return { points: await database.points(range) }
  const [counts, progress] = await Promise.all([database.counts(range), database.progress()])
  return { counts, upTo: timeOfEntry(progress?.id ?? '0-0') } satisfies Holding
}

/**
 * The other servers, asked by way of this server's cts-auth: it alone has the key with which servers know
 * each other.
 */
export function othersBy(ctsAuthSocket: string): Others {
  const question = <T>(server: string, body: Question, as: z.ZodType<T>) =>
    callDaemon(ctsAuthSocket, '/v1/stats/ask', { server, ...body }, ANSWER_MS, {
      maxBytes: SAMPLES_BYTES,
      schema: as,
    })
  return {
    servers: () => fetchPeerAddresses(ctsAuthSocket),
    holding: (server, range) => question(server, { what: 'holding', ...range }, answers.holding),
    points: async (server, range) =>
      (await question(server, { what: 'points', ...range }, answers.points)).points,
  }
}
