import { Readable } from 'node:stream'
import type { Logger } from '../../base/platform/log.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { readUsableMemoryBytes } from '../../base/platform/usable-memory.ts'
import { type HttpReply, toProblemReply } from '../../http/reply.ts'
import { MAX_POLL_SECONDS } from '../../protocol/checks/continuous-checks.ts'
import { NOTE_CODES_HEADER, type QueryRequest } from '../../protocol/cluster/local-api.ts'
import { errorToProblem } from '../../protocol/messages/error-http.ts'
import { ApiError } from '../../protocol/messages/errors.ts'
import { EXIT_STATUS } from '../../protocol/messages/exit-status.ts'
import {
  formatWarnings,
  isNotFoundWarning,
  type QueryWarning,
} from '../../protocol/messages/query-warnings.ts'
import { requiresHistory, usesLiveModel } from '../../protocol/query/specs.ts'
import type { ApiToken } from '../../settings/api-tokens/schema.ts'
import { KeyIndex } from '../../store/read/key-index.ts'
import type { QueryQueueClass } from '../../tables/core/table.ts'
import type { SerializedQueryResult } from '../core/handler.ts'
import { decodeCursor } from '../core/page-cursor.ts'
import { parseAroundTime } from '../core/time-range.ts'
import type { ScrapeRequest } from '../metrics/scrape.ts'
import { QueryExecutor, type TimestampedQuery } from './executor.ts'
import { isNetworkLarge, noteNodeCount, scheduleMemoryControl } from './memory.ts'
import { queryHandlers } from './registry.ts'
import { getModelHeapMib, type IndexSelector, QueryWorker } from './worker-client.ts'
import { WorkerPool } from './worker-pool.ts'

/** The rows that a streamed result typically holds, for the budget of responses in flight. */
const STREAM_CHARS = 16 * 2 ** 20

/** Without a notifier, which keeps asking for its results, the model is kept for this long after a check. */
const MODEL_IDLE_MS = 3_600_000

const listLineCodes = (warnings: readonly QueryWarning[]) =>
  warnings.flatMap((warning) => formatWarnings([warning]).split('\n').fill(warning.code))

/** Runs queries against this server's local data. */
export class QueryDispatcher {
  private readonly executor: QueryExecutor
  private readonly keyIndex = new KeyIndex()
  private readonly modelWorker: QueryWorker
  private readonly pool: WorkerPool<QueryWorker>

  constructor(paths: InstallPaths, address: string | undefined, log: Logger) {
    const location = { paths, address }
    this.executor = new QueryExecutor(location, this.keyIndex)
    this.modelWorker = new QueryWorker(location, log, {
      seconds: MAX_POLL_SECONDS,
      memory: getModelHeapMib(readUsableMemoryBytes()),
      idleMs: MODEL_IDLE_MS,
    })
    this.pool = new WorkerPool(() => new QueryWorker(location, log))
  }

  /** Rejects while the store is unavailable. The caller must hold an execution slot for the class. */
  async show(params: QueryRequest, queryClass: QueryQueueClass): Promise<HttpReply> {
    const now = Date.now()
    try {
      const request = await this.executor.resolveSnapshotNames(params)
      const around = parseAroundTime(request, now)
      const at = around === undefined ? now : (decodeCursor(request)?.at ?? around)
      const query = { request, at, now, isHistorical: at !== now || requiresHistory(request) }
      const { type, body, chunks, warnings, exit = 0 } = await this.execute(query, queryClass)
      const exitStatus = exit === 0 && warnings.some(isNotFoundWarning) ? EXIT_STATUS.negative : exit
      return {
        status: 200,
        type: type === 'text' ? 'text/plain' : 'application/json',
        ...(chunks
          ? { body: Readable.from(chunks, { highWaterMark: 1 }), heldChars: STREAM_CHARS }
          : { body }),
        ...(type !== 'json' && warnings.length > 0 ? { warningText: formatWarnings(warnings) } : {}),
        ...(exitStatus === 0 ? {} : { exitStatus }),
        ...(params.forSite && { headers: { [NOTE_CODES_HEADER]: listLineCodes(warnings).join(',') } }),
      }
    } catch (error) {
      if (!(error instanceof ApiError)) throw error
      const hasVerdict = queryHandlers.get(params.question)?.hasVerdict === true
      return toProblemReply(errorToProblem(error), hasVerdict ? { exitStatus: EXIT_STATUS.failed } : {})
    } finally {
      scheduleMemoryControl()
    }
  }

  private execute(query: TimestampedQuery, queryClass: QueryQueueClass): Promise<SerializedQueryResult> {
    // Each class has one slot, so the model's thread has at most one poll and one query, which take turns.
    const isLive = !query.isHistorical && usesLiveModel(query.request)
    if (isLive || queryClass === 'continuous') return this.modelWorker.execute(query)
    if (queryClass === 'now') return this.executor.execute(query)
    const selectIndexed: IndexSelector = (request) =>
      this.executor.read((handle) => this.keyIndex.select(handle, request))
    return this.pool.run(queryClass, (worker) => {
      worker.selectIndexed = queryClass === 'queried' ? selectIndexed : undefined
      return worker.execute(query)
    })
  }

  /** Returns the network's metrics as gzip, one scrape at a time. Rejects while the store is unavailable. */
  scrape(request: ScrapeRequest): Promise<Uint8Array> {
    return this.pool.run('scrape', (worker) => {
      worker.selectIndexed = undefined
      return worker.scrape(request).finally(scheduleMemoryControl)
    })
  }

  /** Does a slice of the index's background work. Returns the pause in ms, or rejects without the store. */
  maintainIndex(): Promise<number> {
    return this.executor.read(async (handle) => {
      noteNodeCount(await handle.redis.scard(handle.keys.hosts))
      if (isNetworkLarge()) this.pool.keepReady()
      return this.keyIndex.maintain(handle)
    })
  }

  /** Looks up a REST API token in the local replica. Rejects while the store is unavailable. */
  token(text: string): Promise<ApiToken | undefined> {
    return this.executor.token(text)
  }

  /** Reads from the local replica. Rejects while the store is unavailable. */
  readonly readStore: QueryExecutor['read'] = (operation) => this.executor.read(operation)

  close(): void {
    for (const runner of [this.executor, this.modelWorker, this.pool]) runner.close()
  }
}
