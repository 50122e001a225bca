import type { ServerResponse } from 'node:http'
import { setTimeout as pause } from 'node:timers/promises'
import { type HttpReply, toProblemReply } from '../../http/reply.ts'
import { OverloadedError } from '../../http/request-queue.ts'
import { ApiError, apiErrors } from '../../model/messages/errors.ts'
import { createProblem } from '../../model/messages/problem.ts'
import { errorMessage } from '../../platform/log.ts'
import { toSafeJson } from '../../text/format/safe-json.ts'
import { diffResults } from './watch-diff.ts'

/** Answers that are followed at a time: by all, and by one. */
const MAX_WATCHES = { all: 16, each: 4 }
/** After how many seconds somebody for whom there is no room may try again. */
const RETRY_AFTER_SECONDS = 60
/** Letters of an answer that is followed: the last one is kept for each. */
const MAX_RESULT_CHARS = 4 * 2 ** 20
/**
 * From one look at all of them to the next, in milliseconds; and how many times as long as the look took. So
 * all together take a fifth of the time at most.
 */
const [MIN_POLL_INTERVAL_MS, IDLE_TO_WORK_RATIO] = [1000, 4]
/** Where nothing changes, that is told: a connection on which nothing comes is closed, here after 60 s. */
const KEEPALIVE_INTERVAL_MS = 15_000

export interface WatchRequest {
  readonly clientId: string
  readonly response: ServerResponse
  /** The answer of now, in JSON. */
  runQuery(): Promise<HttpReply>
  /** Whether it may still be told. Rejects if that cannot be known now. */
  isAllowed(): Promise<boolean>
}

interface ActiveWatch extends WatchRequest {
  /** The last answer that was told. */
  body: string
  /** Why there is no newer one, as it was told. */
  problem?: string | undefined
  /** When something was told last; performance.now() */
  lastSentAt: number
}

/**
 * Answers that are told as they change, by server-sent events (docs/rest.md). They are made again one after
 * the other. Who reads slowly is told later, and of several changes as of one: so only the last answer is
 * kept for anybody.
 */
export class WatchManager {
  private readonly watches = new Set<ActiveWatch>()
  private isPolling = false

  /** Throws TooMany or Declined. @param reply the first answer */
  start(request: WatchRequest, { body }: HttpReply): void {
    const { clientId, response } = request
    if (typeof body !== 'string' || body.length > MAX_RESULT_CHARS)
      throw new ApiError(apiErrors.create('long-to-follow'))
    const clientWatchCount = [...this.watches].filter((watch) => watch.clientId === clientId).length
    if (clientWatchCount >= MAX_WATCHES.each)
      throw new OverloadedError(
        `This token already has the maximum of ${clientWatchCount} open streams.`,
        RETRY_AFTER_SECONDS,
      )
    if (this.watches.size >= MAX_WATCHES.all)
      throw new OverloadedError(
        `This server already has the maximum of ${MAX_WATCHES.all} open streams.`,
        RETRY_AFTER_SECONDS,
      )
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
      // One about which something is wrong ends, and no other.
      for (const watch of this.watches) await pollWatch(watch).catch(() => watch.response.destroy())
      await pause(
        Math.max(MIN_POLL_INTERVAL_MS, IDLE_TO_WORK_RATIO * (performance.now() - startedAt)),
        undefined,
        { ref: false },
      )
    }
    this.isPolling = false
  }
}

async function pollWatch(watch: ActiveWatch): Promise<void> {
  const { response } = watch
  // One that does not read at all is closed like any other connection.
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

/** Undefined: it may not be told any more. */
async function rerunQuery(watch: ActiveWatch): Promise<HttpReply | undefined> {
  try {
    return (await watch.isAllowed()) ? await watch.runQuery() : undefined
  } catch (error) {
    return toProblemReply(createProblem(503, 'unavailable', errorMessage(error)))
  }
}

/** Without an event it is a comment, which nobody is told of. */
function sendEvent(watch: ActiveWatch, event?: 'answer' | 'change' | 'problem', data?: object): void {
  watch.response.write(event ? `event: ${event}\ndata: ${toSafeJson(data)}\n\n` : ':\n\n')
  watch.lastSentAt = performance.now()
}
