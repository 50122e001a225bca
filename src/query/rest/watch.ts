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
const MOST = { all: 16, each: 4 }
/** After how many seconds somebody for whom there is no room may try again. */
const AGAIN_S = 60
/** Letters of an answer that is followed: the last one is kept for each. */
const LONGEST = 4 * 2 ** 20
/**
 * From one look at all of them to the next, in milliseconds; and how many times as long as the look took. So
 * all together take a fifth of the time at most.
 */
const [PAUSE_MS, REST] = [1000, 4]
/** Where nothing changes, that is told: a connection on which nothing comes is closed, here after 60 s. */
const SILENT_MS = 15_000

export interface WatchRequest {
  readonly clientId: string
  readonly response: ServerResponse
  /** The answer of now, in JSON. */
  runQuery(): Promise<HttpReply>
  /** Whether it may still be told. Rejects if that cannot be known now. */
  isAllowed(): Promise<boolean>
}

interface Following extends WatchRequest {
  /** The last answer that was told. */
  body: string
  /** Why there is no newer one, as it was told. */
  problem?: string | undefined
  /** When something was told last; performance.now() */
  told: number
}

/**
 * Answers that are told as they change, by server-sent events (docs/rest.md). They are made again one after
 * the other. Who reads slowly is told later, and of several changes as of one: so only the last answer is
 * kept for anybody.
 */
export class WatchManager {
  private readonly all = new Set<Following>()
  private isLooking = false

  /** Throws TooMany or Declined. @param reply the first answer */
  start(follower: WatchRequest, { body }: HttpReply): void {
    const { clientId, response } = follower
    if (typeof body !== 'string' || body.length > LONGEST)
      throw new ApiError(apiErrors.create('long-to-follow'))
    const its = [...this.all].filter((one) => one.clientId === clientId).length
    if (its >= MOST.each)
      throw new OverloadedError(`This token already has the maximum of ${its} open streams.`, AGAIN_S)
    if (this.all.size >= MOST.all)
      throw new OverloadedError(`This server already has the maximum of ${MOST.all} open streams.`, AGAIN_S)
    const one: Following = { ...follower, body, told: 0 }
    this.all.add(one)
    response.on('close', () => this.all.delete(one))
    response.writeHead(200, { 'content-type': 'text/event-stream', 'cache-control': 'no-store' })
    tell(one, 'answer', JSON.parse(body))
    if (!this.isLooking) void this.look()
  }

  private async look(): Promise<void> {
    this.isLooking = true
    while (this.all.size > 0) {
      const begun = performance.now()
      // One about which something is wrong ends, and no other.
      for (const one of this.all) await news(one).catch(() => one.response.destroy())
      await pause(Math.max(PAUSE_MS, REST * (performance.now() - begun)), undefined, { ref: false })
    }
    this.isLooking = false
  }
}

async function news(one: Following): Promise<void> {
  const { response } = one
  // One that does not read at all is closed like any other connection.
  if (response.writableNeedDrain) return
  const reply = await askedAgain(one)
  if (response.destroyed) return
  if (!reply) response.end()
  else if (reply.status !== 200) {
    const problem = String(reply.body)
    if (problem !== one.problem) tell(one, 'problem', JSON.parse(problem))
    one.problem = problem
  } else if (one.problem !== undefined || reply.body !== one.body) {
    const body = String(reply.body)
    tell(one, 'change', diffResults(JSON.parse(one.body), JSON.parse(body)))
    Object.assign(one, { body, problem: undefined })
  } else if (performance.now() - one.told > SILENT_MS) tell(one)
}

/** Undefined: it may not be told any more. */
async function askedAgain(one: Following): Promise<HttpReply | undefined> {
  try {
    return (await one.isAllowed()) ? await one.runQuery() : undefined
  } catch (error) {
    return toProblemReply(createProblem(503, 'unavailable', errorMessage(error)))
  }
}

/** Without an event it is a comment, which nobody is told of. */
function tell(one: Following, event?: 'answer' | 'change' | 'problem', data?: object): void {
  one.response.write(event ? `event: ${event}\ndata: ${toSafeJson(data)}\n\n` : ':\n\n')
  one.told = performance.now()
}
