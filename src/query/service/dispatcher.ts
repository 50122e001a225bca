import { type HttpReply, toProblemReply } from '../../http/reply.ts'
import { problemFor } from '../../model/messages/error-http.ts'
import { Declined } from '../../model/messages/errors.ts'
import { EXIT } from '../../model/messages/exit.ts'
import { isUnknown, notesText } from '../../model/messages/warnings.ts'
import type { ShowRequest } from '../../model/protocol/local-api.ts'
import { laneOf } from '../../model/queries/specs.ts'
import type { ApiToken } from '../../model/settings/api-token.ts'
import type { Paths } from '../../platform/paths.ts'
import type { Lane } from '../../tables/core/table.ts'
import type { Answer } from '../core/handler.ts'
import { momentAsked } from '../core/time-range.ts'
import { type DatedQuestion, OwnSources } from './executor.ts'
import { questions } from './registry.ts'
import { Apart } from './worker-client.ts'

interface Answers {
  answer(question: DatedQuestion): Promise<Answer>
  close(): void
}

/** Answers from the copy of this telemetry server. */
export class LocalCopy {
  private readonly own: OwnSources
  private readonly lanes: Readonly<Record<Lane, Answers>>

  constructor(paths: Paths, address: string | undefined) {
    const place = { paths, address }
    this.own = new OwnSources(place)
    this.lanes = {
      now: this.own,
      past: new Apart(place),
      compared: new Apart(place),
      queried: new Apart(place),
    }
  }

  /** Rejects with a sentence while the store does not answer. */
  async show(asked: ShowRequest): Promise<HttpReply> {
    const now = Date.now()
    try {
      const request = await this.own.inTimes(asked)
      const at = momentAsked(request, now) ?? now
      const { type, body, notes, exit = 0 } = await this.lanes[laneOf(request)].answer({ request, at, now })
      return {
        status: 200,
        type: type === 'json' ? 'application/json' : 'text/plain',
        body,
        ...(type === 'text' && notes.length > 0 ? { warningText: notesText(notes) } : {}),
        ...(exit !== 0 ? { exitStatus: exit } : notes.some(isUnknown) ? { exitStatus: EXIT.no } : {}),
      }
    } catch (error) {
      if (!(error instanceof Declined)) throw error
      const judges = questions.get(asked.question)?.judges === true
      return toProblemReply(problemFor(error), judges ? { exitStatus: EXIT.failed } : {})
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
