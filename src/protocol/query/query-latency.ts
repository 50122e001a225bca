import { z } from 'zod'

/** The latency histograms of the queries that netqd has served since it started. */
export const queryLatenciesSchema = z.object({
  /** The upper bounds of the buckets, in ascending order. */
  boundsSeconds: z.array(z.number()),
  queries: z.array(
    z.object({
      query: z.string(),
      queryClass: z.string(),
      /** For each bound, the number of queries that took at most that long. */
      buckets: z.array(z.number()),
      count: z.number(),
      sumSeconds: z.number(),
    }),
  ),
})
export type QueryLatencies = z.infer<typeof queryLatenciesSchema>
