import type { ServerResponse } from 'node:http'
import { setTimeout as pause } from 'node:timers/promises'
import type { Logger } from '../../base/platform/log.ts'
import { toSafeJson } from '../../base/text/format/json.ts'
import { abortResponse, type HttpReply, toErrorReply } from '../../http/reply.ts'
import { OverloadedError } from '../../http/request-queue.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'

type JsonResult = Readonly<Record<string, unknown>>

/**
 * Diffs two JSON results by top-level key. A list yields its `gone` and `new` items, and a changed record
 * appears in both. Any other key yields its new value, or null if it was removed.
 */
export function diffResults(before: JsonResult, after: JsonResult): JsonResult {
  const names = new Set([...Object.keys(before), ...Object.keys(after)])
  return Object.fromEntries(
    [...names].flatMap((name) => {
      const oldValue = before[name]
      const newValue = after[name]
      if (toSafeJson(oldValue ?? null) === toSafeJson(newValue ?? null)) return []
      if (!Array.isArray(oldValue ?? []) || !Array.isArray(newValue ?? [])) return [[name, newValue ?? null]]
      const oldItems = serializeItems(oldValue)
      const newItems = serializeItems(newValue)
      return [
        [name, { gone: subtractMultiset(oldItems, newItems), new: subtractMultiset(newItems, oldItems) }],
      ]
    }),
  )
}

const serializeItems = (list: unknown) => ((list ?? []) as unknown[]).map((item) => toSafeJson(item))

/** Returns the items that `others` lacks or contains fewer times. */
function subtractMultiset(items: readonly string[], others: readonly string[]): unknown[] {
  const remaining = new Map<string, number>()
  for (const item of others) remaining.set(item, (remaining.get(item) ?? 0) + 1)
  return items
    .filter((item) => {
      const count = remaining.get(item) ?? 0
      remaining.set(item, count - 1)
      return count <= 0
    })
    .map((item) => JSON.parse(item))
}

/** Concurrent watches, in total and per client. */
const MAX_WATCHES = { total: 16, perClient: 4 }
const RETRY_AFTER_SECONDS = 60
/** The latest result of each watch stays in memory, so its size is limited. */
const MAX_RESULT_CHARS = 4 * 2 ** 20
/** Each pause lasts at least four times the last poll, so watches use at most a fifth of the time. */
const MIN_POLL_INTERVAL_MS = 1000
const IDLE_TO_WORK_RATIO = 4
/** Keepalives are needed because an idle connection is closed after 60 s. */
const KEEPALIVE_INTERVAL_MS = 15_000

export interface WatchRequest {
  readonly clientId: string
  readonly response: ServerResponse
  readonly log: Logger
  /** Runs the query and returns its current JSON result. */
  runQuery(): Promise<HttpReply>
  /** Returns false once the token is no longer valid. Rejects if it cannot be checked right now. */
  isAllowed(): Promise<boolean>
}

interface ActiveWatch extends WatchRequest {
  /** The latest result that was sent. */
  body: string
  /** The error that was sent since that result, if any. */
  problem?: string | undefined
  /** In performance.now() time. */
  lastSentAt: number
}

/**
 * Streams changes to query results as server-sent events (see docs/guides/rest-api.md). Watches are polled
 * one at a time. A slow reader gets several changes merged into one event, so only the latest result is
 * stored per watch.
 */
export class QueryWatchManager {
  private readonly watches = new Set<ActiveWatch>()
  private isPolling = false

  /** Starts a watch with its initial result. Throws if that is too large or there are too many watches. */
  start(request: WatchRequest, reply: HttpReply): void {
    const { clientId, response } = request
    const body = requireWatchable(reply)
    const clientWatchCount = [...this.watches].filter((watch) => watch.clientId === clientId).length
    const createLimitError = (owner: string, limit: number) =>
      new OverloadedError(
        `This ${owner} already has the maximum of ${limit} open streams.`,
        RETRY_AFTER_SECONDS,
      )
    if (clientWatchCount >= MAX_WATCHES.perClient) throw createLimitError('token', MAX_WATCHES.perClient)
    if (this.watches.size >= MAX_WATCHES.total) throw createLimitError('server', MAX_WATCHES.total)
    const watch: ActiveWatch = { ...request, body, lastSentAt: 0 }
    this.watches.add(watch)
    response.on('close', () => this.watches.delete(watch))
    response.writeHead(200, { 'content-type': 'text/event-stream', 'cache-control': 'no-store' })
    sendEvent(watch, 'answer', JSON.parse(body))
    if (!this.isPolling) void this.pollLoop()
  }

  private async pollLoop(): Promise<void> {
    this.isPolling = true
    while (this.watches.size > 0) {
      const startedAt = performance.now()
      // A failing watch is closed without affecting the others.
      for (const watch of this.watches)
        await pollWatch(watch).catch((error) => abortResponse(watch.response, error, watch.log))
      const pauseMs = Math.max(MIN_POLL_INTERVAL_MS, IDLE_TO_WORK_RATIO * (performance.now() - startedAt))
      await pause(pauseMs, undefined, { ref: false })
    }
    this.isPolling = false
  }
}

async function pollWatch(watch: ActiveWatch): Promise<void> {
  const { response } = watch
  // A client that never reads is eventually closed by the idle timeout.
  if (response.writableNeedDrain) return
  const reply = await rerunQuery(watch)
  if (response.destroyed) return
  if (!reply) response.end()
  else if (reply.status !== 200) {
    const problem = String(reply.body)
    if (problem !== watch.problem) sendEvent(watch, 'problem', JSON.parse(problem))
    watch.problem = problem
  } else if (watch.problem !== undefined || reply.body !== watch.body) {
    const body = String(reply.body)
    sendEvent(watch, 'change', diffResults(JSON.parse(watch.body), JSON.parse(body)))
    Object.assign(watch, { body, problem: undefined })
  } else if (performance.now() - watch.lastSentAt > KEEPALIVE_INTERVAL_MS) sendEvent(watch)
}

/** Returns the body, or throws if it is too large to keep. */
function requireWatchable({ body }: HttpReply): string {
  if (typeof body === 'string' && body.length <= MAX_RESULT_CHARS) return body
  if (typeof body !== 'string') body.destroy()
  throw new ApiError(apiErrors.create('long-to-follow'))
}

/** Returns undefined if the client is no longer authorized. */
async function rerunQuery(watch: ActiveWatch): Promise<HttpReply | undefined> {
  try {
    if (!(await watch.isAllowed())) return undefined
    const reply = await watch.runQuery()
    requireWatchable(reply)
    return reply
  } catch (error) {
    // Log a failure when it starts, not on every poll.
    return toErrorReply(error, watch.problem === undefined ? watch.log : { warning() {}, error() {} })
  }
}

/** Without an event, sends an SSE comment as a keepalive. */
function sendEvent(watch: ActiveWatch, event?: 'answer' | 'change' | 'problem', data?: object): void {
  watch.response.write(event ? `event: ${event}\ndata: ${toSafeJson(data)}\n\n` : ':\n\n')
  watch.lastSentAt = performance.now()
}
