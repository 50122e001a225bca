import { type HttpReply, toProblemReply } from '../../http/reply.ts'
import { errorToProblem } from '../../model/messages/error-http.ts'
import { ApiError } from '../../model/messages/errors.ts'
import { EXIT } from '../../model/messages/exit.ts'
import { formatWarnings, isNotFoundWarning } from '../../model/messages/warnings.ts'
import type { ShowRequest } from '../../model/protocol/local-api.ts'
import { classifyQuery } from '../../model/queries/specs.ts'
import type { ApiToken } from '../../model/settings/api-token.ts'
import type { Paths } from '../../platform/paths.ts'
import type { QueryClass } from '../../tables/core/table.ts'
import type { QueryResponse } from '../core/handler.ts'
import { parseAroundTime } from '../core/time-range.ts'
import { QueryExecutor, type TimedQuery } from './executor.ts'
import { queryHandlers } from './registry.ts'
import { QueryWorker } from './worker-client.ts'

interface Answers {
  execute(question: TimedQuery): Promise<QueryResponse>
  close(): void
}

/** Answers from the copy of this telemetry server. */
export class QueryDispatcher {
  private readonly own: QueryExecutor
  private readonly lanes: Readonly<Record<QueryClass, Answers>>

  constructor(paths: Paths, address: string | undefined) {
    const place = { paths, address }
    this.own = new QueryExecutor(place)
    this.lanes = {
      now: this.own,
      past: new QueryWorker(place),
      compared: new QueryWorker(place),
      queried: new QueryWorker(place),
    }
  }

  /** Rejects with a sentence while the store does not answer. */
  async show(asked: ShowRequest): Promise<HttpReply> {
    const now = Date.now()
    try {
      const request = await this.own.resolveSnapshotNames(asked)
      const at = parseAroundTime(request, now) ?? now
      const {
        type,
        body,
        warnings,
        exit = 0,
      } = await this.lanes[classifyQuery(request)].execute({ request, at, now })
      return {
        status: 200,
        type: type === 'json' ? 'application/json' : 'text/plain',
        body,
        ...(type === 'text' && warnings.length > 0 ? { warningText: formatWarnings(warnings) } : {}),
        ...(exit !== 0
          ? { exitStatus: exit }
          : warnings.some(isNotFoundWarning)
            ? { exitStatus: EXIT.negative }
            : {}),
      }
    } catch (error) {
      if (!(error instanceof ApiError)) throw error
      const judges = queryHandlers.get(asked.question)?.hasVerdict === true
      return toProblemReply(errorToProblem(error), judges ? { exitStatus: EXIT.failed } : {})
    }
  }

  /** Whose token of the REST API this is, by this copy; undefined: nobody's. Rejects as `show` does. */
  token(text: string): Promise<ApiToken | undefined> {
    return this.own.token(text)
  }

  close(): void {
    for (const answers of Object.values(this.lanes)) answers.close()
  }
}
