import type { RequestListener } from 'node:http'
import type { QueryLatencies } from '../../protocol/query/query-latency.ts'
import { queryLatencyRoute } from '../../protocol/query/routes.ts'
import type { QueryQueueClass } from '../../tables/core/table.ts'
import { queryHandlers } from './registry.ts'

const BOUNDS_SECONDS = [0.01, 0.03, 0.1, 0.3, 1, 3, 10, 30]

/** Keeps a latency histogram per query name and class. */
export class QueryLatencyRecorder {
  private readonly histograms = new Map<string, QueryLatencies['queries'][number]>()

  /** Starts timing a query. The first call of the returned function records it. */
  start(question: string, queryClass: QueryQueueClass): () => void {
    const startedAt = performance.now()
    let isRecorded = false
    return () => {
      if (!isRecorded) this.record(question, queryClass, (performance.now() - startedAt) / 1000)
      isRecorded = true
    }
  }

  /** Serves the histograms, and passes all other requests on. */
  serve(next: RequestListener): RequestListener {
    return (request, response) => {
      if (request.url !== queryLatencyRoute.path) return next(request, response)
      const latencies: QueryLatencies = {
        boundsSeconds: BOUNDS_SECONDS,
        queries: [...this.histograms.values()],
      }
      response.setHeader('content-type', 'application/json').end(JSON.stringify(latencies))
    }
  }

  private record(question: string, queryClass: QueryQueueClass, seconds: number): void {
    // No user waits for these, and their number would hide the latency of the others.
    if (queryClass === 'continuous') return
    // A client can send any name, and must not create series with it.
    const query = queryHandlers.has(question) ? question : 'unknown'
    const name = `${query} ${queryClass}`
    const empty = { query, queryClass, buckets: BOUNDS_SECONDS.map(() => 0), count: 0, sumSeconds: 0 }
    const histogram = this.histograms.get(name) ?? empty
    this.histograms.set(name, histogram)
    histogram.count++
    histogram.sumSeconds += seconds
    for (const [i, bound] of BOUNDS_SECONDS.entries()) if (seconds <= bound) histogram.buckets[i]!++
  }
}
