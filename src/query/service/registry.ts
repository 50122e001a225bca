import { Declined, refusals } from '../../model/messages/errors.ts'
import type { ShowRequest } from '../../model/protocol/local-api.ts'
import type { ownLines } from '../../model/queries/specs.ts'
import { tables } from '../../tables/index.ts'
import { toSafeJson } from '../../text/format/safe-json.ts'
import { toPrintable } from '../../text/format/table.ts'
import { addressHistoryQuestion, macHistoryQuestion } from '../changes/address-history.ts'
import { changesQuestion } from '../changes/changes.ts'
import { diffQuestion } from '../changes/diff.ts'
import { eventsQuestion } from '../changes/events.ts'
import { allQuestion } from '../checks/all-handler.ts'
import { questionOf } from '../checks/handler.ts'
import { checks } from '../checks/index.ts'
import type { Answer, Question, Sources } from '../core/handler.ts'
import { agentsQuestion } from '../show/agents.ts'
import { namesQuestion } from '../show/completion.ts'
import { interfaceStatsQuestion } from '../show/interface-stats.ts'
import { notificationsQuestion } from '../show/notifications.ts'
import { ownersQuestion } from '../show/resolve.ts'
import { pastQuestion, retentionQuestion } from '../show/retention.ts'
import { questionAbout } from '../show/table.ts'
import { validationHistoryQuestion, validationQuestion } from '../show/validations.ts'
import { queryFieldsQuestion, queryTablesQuestion } from '../sql/catalog.ts'
import { queryQuestion } from '../sql/handler.ts'
import { traceQuestion } from '../trace/handler.ts'

/** Of the questions that are not about one table: the compiler finds one that has a line and no answer. */
const own: Readonly<Record<keyof typeof ownLines, Question>> = {
  agents: agentsQuestion,
  notifications: notificationsQuestion,
  validation: validationQuestion,
  'validation-history': validationHistoryQuestion,
  'interface-stats': interfaceStatsQuestion,
  changes: changesQuestion,
  events: eventsQuestion,
  'mac-history': macHistoryQuestion,
  'address-history': addressHistoryQuestion,
  diff: diffQuestion,
  past: pastQuestion,
  retention: retentionQuestion,
  trace: traceQuestion,
  resolve: ownersQuestion,
  query: queryQuestion,
  'query-tables': queryTablesQuestion,
  'query-fields': queryFieldsQuestion,
}

/** Every question there is, by its name. */
export const questions: ReadonlyMap<string, Question> = new Map(
  [
    ...tables.flatMap((table) => table.shows.map((show) => questionAbout(table, show))),
    ...Object.values(own),
    ...checks.map(questionOf),
    allQuestion,
    namesQuestion,
  ].map((question) => [question.name, question]),
)

/**
 * Answers a question as Question.answer does. Rejects with Declined if there is no such question here.
 */
export async function answer(request: ShowRequest, from: Sources, at: number): Promise<Answer> {
  const question = questions.get(request.question)
  if (!question)
    throw new Declined(refusals.of('unknown-question', { question: toPrintable(request.question) }))
  const value = await question.answer(request, from, at)
  if ('text' in value) {
    const { text, ...besides } = value
    return { type: 'text', body: text, ...besides }
  }
  const { json, ...besides } = value
  // Somebody who has typed `json` reads it. Half of a large answer would be indentation.
  const isRead = request.args.json === true && request.inOneLine !== true
  return { type: 'json', body: `${toSafeJson(json, isRead ? 4 : undefined)}\n`, ...besides }
}
