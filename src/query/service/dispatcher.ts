import { type HttpReply, toProblemReply } from '../../http/reply.ts'
import { errorToProblem } from '../../model/messages/error-http.ts'
import { ApiError } from '../../model/messages/errors.ts'
import { EXIT } from '../../model/messages/exit.ts'
import { formatWarnings, isNotFoundWarning } from '../../model/messages/warnings.ts'
import type { ShowRequest } from '../../model/protocol/local-api.ts'
import type { ApiToken } from '../../model/settings/api-token.ts'
import type { Log } from '../../platform/log.ts'
import type { Paths } from '../../platform/paths.ts'
import type { QueryClass } from '../../tables/core/table.ts'
import type { QueryResponse } from '../core/handler.ts'
import { parseAroundTime } from '../core/time-range.ts'
import { QueryExecutor, type TimedQuery } from './executor.ts'
import { queryHandlers } from './registry.ts'
import { QueryWorker } from './worker-client.ts'

interface QueryRunner {
  execute(query: TimedQuery): Promise<QueryResponse>
  close(): void
}

/** Runs queries against this server's local data. */
export class QueryDispatcher {
  private readonly executor: QueryExecutor
  private readonly runners: Readonly<Record<QueryClass, QueryRunner>>

  constructor(paths: Paths, address: string | undefined, log: Log) {
    const location = { paths, address }
    this.executor = new QueryExecutor(location)
    this.runners = {
      now: this.executor,
      past: new QueryWorker(location, log),
      compared: new QueryWorker(location, log),
      queried: new QueryWorker(location, log),
    }
  }

  /** Rejects while the store is unavailable. The caller must hold an execution slot for the class. */
  async show(params: ShowRequest, queryClass: QueryClass): Promise<HttpReply> {
    const now = Date.now()
    try {
      const request = await this.executor.resolveSnapshotNames(params)
      const at = parseAroundTime(request, now) ?? now
      const query = { request, at, now, isHistorical: at !== now || queryClass === 'past' }
      const { type, body, warnings, exit = 0 } = await this.runners[queryClass].execute(query)
      const exitStatus = exit === 0 && warnings.some(isNotFoundWarning) ? EXIT.negative : exit
      return {
        status: 200,
        type: type === 'json' ? 'application/json' : 'text/plain',
        body,
        ...(type === 'text' && warnings.length > 0 ? { warningText: formatWarnings(warnings) } : {}),
        ...(exitStatus === 0 ? {} : { exitStatus }),
      }
    } catch (error) {
      if (!(error instanceof ApiError)) throw error
      const hasVerdict = queryHandlers.get(params.question)?.hasVerdict === true
      return toProblemReply(errorToProblem(error), hasVerdict ? { exitStatus: EXIT.failed } : {})
    }
  }

  /** Looks up a REST API token in the local replica. Rejects while the store is unavailable. */
  token(text: string): Promise<ApiToken | undefined> {
    return this.executor.token(text)
  }

  close(): void {
    for (const runner of Object.values(this.runners)) runner.close()
  }
}
