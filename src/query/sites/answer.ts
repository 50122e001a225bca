import { z } from 'zod'
import { truncatePrintable } from '../../base/text/format/table.ts'
import { formatSiUnits } from '../../base/text/format/units.ts'
import { parseErrorResponse } from '../../base/text/parse/error-response.ts'
import { isJsonObject } from '../../base/text/parse/json.ts'
import type { QueryRequest } from '../../protocol/cluster/local-api.ts'
import type { MessageJson } from '../../protocol/messages/catalog.ts'
import { EXIT_STATUS } from '../../protocol/messages/exit-status.ts'
import type { ProblemDetails } from '../../protocol/messages/problem.ts'
import { createProblem } from '../../protocol/messages/problem.ts'
import type { SiteFailureKind } from '../../protocol/values/site-failures.ts'
import { NOTHING_TO_CHECK } from '../checks/applicability.ts'
import { EXIT_STATUS_BY_VERDICT } from '../checks/handler.ts'
import type { BlockContent } from '../core/blocks.ts'
import { queryHandlers } from '../service/registry.ts'
import { fitsWhenPrinted, parseBlockContent } from './received-blocks.ts'

export const MAX_SITE_BYTES = 16e6
/** For all sites of a query together. The answers are held in memory, and merged on the main thread. */
export const MAX_TOTAL_BYTES = 48e6
const MAX_ERROR_BYTES = 16_000
const MAX_SENTENCE_CHARS = 2000
const MAX_TEXT_LINES = 200_000
/** For all tables of a site, with the padding of their cells. */
const MAX_TABLE_CHARS = 32e6
const MAX_NOTES = 200
/** Deeper than any result. Serializing a deeply nested value would overflow the stack. */
const MAX_JSON_DEPTH = 16

/** What a site of 0.5.0 sends in place of blocks. */
interface PrintedContent extends Pick<BlockContent, 'isEmptyCheck'> {
  readonly text: string
}

interface AnswerMetadata {
  /** Without `json`, the facts are empty, and so is a code that the site did not send. */
  readonly notes: readonly MessageJson[]
  readonly exit: number
}

/** A site's validated answer. */
export type SiteAnswer = AnswerMetadata &
  (BlockContent | PrintedContent | { readonly json: Readonly<Record<string, unknown>> })

export class SiteError extends Error {
  readonly kind: SiteFailureKind
  /** The site's error, if it rejected the query. */
  readonly problem: ProblemDetails | undefined

  constructor(kind: SiteFailureKind, detail: string, problem?: ProblemDetails) {
    super(truncatePrintable(detail, MAX_SENTENCE_CHARS))
    this.kind = kind
    this.problem = problem
  }
}

/** A response of this or another cluster's netqd, before its body is read. */
export interface SiteResponse {
  readonly status: number
  readonly type: string
  readonly body: AsyncIterable<Buffer | string> | Iterable<string>
  readonly warningText: string | undefined
  /** Undefined if the server is too old to serve as a site. */
  readonly noteCodes: string | undefined
  readonly exit: string | number | undefined
}

/** The bytes that the answers to one query may still take. */
export interface ByteBudget {
  remaining: number
}

/** Throws SiteError unless the response is a complete and valid answer to the request. */
export async function readAnswer(
  request: QueryRequest,
  response: SiteResponse,
  budget: ByteBudget,
): Promise<SiteAnswer> {
  const { status, type, noteCodes } = response
  const isAnswer = status === 200
  const text = await readBody(response, isAnswer ? MAX_SITE_BYTES : MAX_ERROR_BYTES, budget)
  if (!isAnswer) throw toSiteError(status, text)
  const isJson = request.args.json === true
  const isPrinted = !isJson && type.startsWith('text/plain')
  if (!(isPrinted || type.startsWith('application/json')) || !text.endsWith('\n'))
    throw new SiteError('invalid', 'it is not the result of a query')
  // Such a server would ignore the arguments that it does not know.
  if (noteCodes === undefined) throw new SiteError('unsupported', 'upgrade it')
  if (!/^[0-2]$/.test(String(response.exit ?? 0))) throw new SiteError('invalid', 'unknown exit status')
  const exit = Number(response.exit ?? EXIT_STATUS.success)
  if (isJson) return parseJsonAnswer(request, text, exit)
  const content = isPrinted ? toPrintedContent(text) : parseBlockContent(parseJson(text))
  if (!content) throw new SiteError('invalid', 'it is not the result of a query')
  if (!fitsWhenPrinted('text' in content ? [text] : content.blocks, MAX_TEXT_LINES, MAX_TABLE_CHARS))
    throw createSizeError(
      `${MAX_TEXT_LINES} lines or ${formatSiUnits(MAX_TABLE_CHARS, 'B')} of tables for a site`,
    )
  return { ...content, notes: toTextNotes(response), exit }
}

async function readBody({ body }: SiteResponse, maxBytes: number, budget: ByteBudget): Promise<string> {
  const chunks: Buffer[] = []
  let size = 0
  try {
    for await (const chunk of body) {
      const bytes = typeof chunk === 'string' ? Buffer.from(chunk) : chunk
      size += bytes.length
      budget.remaining -= bytes.length
      if (size > maxBytes) throw createSizeError(`${formatSiUnits(maxBytes, 'B')} for a site`)
      if (budget.remaining < 0) throw createSizeError(`${formatSiUnits(MAX_TOTAL_BYTES, 'B')} for all sites`)
      chunks.push(bytes)
    }
    return Buffer.concat(chunks).toString()
  } catch (error) {
    budget.remaining += size
    throw error instanceof SiteError ? error : new SiteError('invalid', 'it ended early')
  }
}

const toPrintedContent = (text: string): PrintedContent => ({
  text,
  isEmptyCheck: text.includes(`\n${NOTHING_TO_CHECK}`),
})

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    throw new SiteError('invalid', 'it is not JSON')
  }
}

const createSizeError = (limit: string) =>
  new SiteError('too-large', `the limit is ${limit}, so select fewer hosts or rows`)

function toSiteError(status: number, text: string): SiteError {
  const { code, facts, sentence } = parseErrorResponse(text)
  const detail = truncatePrintable(sentence || `status ${status}`, MAX_SENTENCE_CHARS)
  if (status === 401 || status === 403) return new SiteError('token-refused', detail)
  if (code === 'unknown-question') return new SiteError('unsupported', 'upgrade it')
  if (status >= 500 || status === 429) return new SiteError('unreachable', detail)
  if (status < 400 || isTooDeep(facts)) return new SiteError('invalid', `status ${status}`)
  return new SiteError('rejected', detail, createProblem(status, truncatePrintable(code), detail, facts))
}

function toTextNotes({ warningText, noteCodes = '' }: SiteResponse): MessageJson[] {
  const lines = warningText?.split('\n').slice(0, MAX_NOTES) ?? []
  const codes = noteCodes.split(',')
  return lines.map((line, i) => ({
    code: codes[i] ?? '',
    facts: {},
    sentence: truncatePrintable(line, MAX_SENTENCE_CHARS),
  }))
}

const noteSchema = z.object({
  code: z.string().max(100),
  facts: z.record(z.string(), z.unknown()),
  sentence: z.string().transform((text) => truncatePrintable(text, MAX_SENTENCE_CHARS)),
})
const resultSchema = z.object({
  notes: z.array(noteSchema).max(MAX_NOTES).default([]),
  count: z.int().min(0).optional(),
  verdict: z.enum(['passed', 'failed', 'unknown']).optional(),
  truncatedResult: z.boolean(),
})

/** Rows are not checked field by field, because the site may run another release. */
function parseJsonAnswer({ question, args }: QueryRequest, text: string, exit: number): SiteAnswer {
  const json = parseJson(text)
  const parsed = resultSchema.safeParse(json)
  if (!parsed.success || !isJsonObject(json) || isTooDeep(json))
    throw new SiteError('invalid', 'it is not the result of a query')
  const { command, hasVerdict } = queryHandlers.get(question)!
  const { notes, count, verdict } = parsed.data
  const rows = json[command!.records.name]
  const hasRows = args.count === true ? count !== undefined : Array.isArray(rows) && rows.every(isJsonObject)
  if (!hasRows || (hasVerdict && verdict === undefined))
    throw new SiteError('invalid', `it has no ${hasRows ? 'verdict' : 'rows'}`)
  // With `against`, the exit status is that of the comparison.
  if (
    hasVerdict &&
    verdict !== undefined &&
    args.against !== true &&
    EXIT_STATUS_BY_VERDICT[verdict] !== exit
  )
    throw new SiteError('invalid', 'its verdict contradicts its exit status')
  const { notes: _, ...content } = json
  return { json: content, notes, exit }
}

function isTooDeep(value: unknown, depth = 0): boolean {
  if (typeof value !== 'object' || value === null) return false
  return depth >= MAX_JSON_DEPTH || Object.values(value).some((item) => isTooDeep(item, depth + 1))
}

/** With these, another server of the site may have newer data, as after a failover. */
const STALE_SERVER_CODES = ['stale', 'no-copy', 'no-writes']

export const isStaleNote = ({ code }: MessageJson): boolean => STALE_SERVER_CODES.includes(code)

export const isFromStaleServer = ({ notes }: SiteAnswer): boolean => notes.some(isStaleNote)
