import { EPOCH_SECONDS_DESCRIPTION } from '../../src/model/protocol/console.ts'
import { formatIsoSeconds } from '../../src/text/parse/time.ts'
import { type Refusal, useAnswer } from './api.ts'
import { momentAtVisit, type Words } from './router.ts'

/** What a field or a parameter can be, as the OpenAPI document of the REST API has it. */
interface Schema {
  readonly type?: string | readonly string[]
  readonly enum?: readonly string[]
  readonly description?: string
  readonly properties?: Readonly<Record<string, Schema>>
  readonly items?: Schema
}

export interface Parameter {
  readonly name: string
  readonly required: boolean
  readonly description: string
  readonly schema: Schema
}

/** A question that can be asked of the network: all that the pages know of it, they have from the server. */
export interface Question {
  readonly name: string
  readonly title: string
  readonly summary: string
  readonly parameters: readonly Parameter[]
  /** The lists in the answer, and the fields of each of them; what was asked for is the first. */
  readonly lists: ReadonlyMap<string, Fields>
}

export type Fields = Readonly<Record<string, Schema>>

interface OpenApi {
  readonly paths: Readonly<
    Record<
      string,
      {
        readonly get: {
          readonly operationId: string
          readonly summary: string
          readonly parameters: readonly Parameter[]
          readonly responses: {
            readonly 200: { readonly content: { readonly 'application/json'?: { readonly schema: Schema } } }
          }
        }
      }
    >
  >
}

/** They are others after an upgrade only, and so are the pages then. */
let questions: readonly Question[] | undefined

/** Asks the server which questions it answers, unless it has said so. */
export function useRegistry(): { readonly isKnown: boolean; readonly refusal: Refusal | undefined } {
  const { answer, refusal } = useAnswer<OpenApi>(questions ? undefined : '/api/v1/openapi.json')
  questions ??= answer && Object.values(answer.paths).flatMap(({ get }) => questionOf(get) ?? [])
  return { isKnown: questions !== undefined, refusal }
}

/** The questions that the server answers, for pages that are shown once it has said them (console.tsx). */
export const allQuestions = () => questions!

/** Undefined: it is no question, such as the stream of what changes in answers. */
function questionOf(get: OpenApi['paths'][string]['get']): Question | undefined {
  const { operationId: name, summary, parameters, responses } = get
  const json = responses[200].content['application/json']
  if (!json) return undefined
  const { properties = {} } = json.schema
  const lists = Object.entries(properties).filter(([key, { type }]) => key !== 'notes' && type === 'array')
  return {
    name,
    title: name.replaceAll('-', ' '),
    summary,
    parameters,
    lists: new Map(lists.map(([key, { items }]) => [key, items?.properties ?? {}])),
  }
}

export const isTime = ({ description = '' }: Schema) => description.includes(EPOCH_SECONDS_DESCRIPTION)

/** An hour, as where no time is given in a command. */
const SPAN_MS = 3_600_000

/**
 * The parameters by which a question is asked for the moment of the page, or why it cannot be.
 * @param spanMs how long before that changes and events are asked for, in milliseconds
 */
export function momentFor(
  question: Question,
  given: Words,
  around: string | undefined,
  spanMs = SPAN_MS,
): [Words, string?] {
  const takes = (name: string) => question.parameters.some((one) => one.name === name)
  if (around === undefined || given.between || given.changes) return [{}]
  if (takes('around')) return [{ around }]
  const until = takes('between') ? momentAtVisit(around) : undefined
  if (until === undefined) return [{}, `This cannot be asked for ${around}: it is as of now.`]
  return [{ between: formatIsoSeconds(until - spanMs), and: formatIsoSeconds(until) }]
}
