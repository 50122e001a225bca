import { PassThrough, Readable } from 'node:stream'
import type { FastifyReply } from 'fastify'
import { parseJsonObject } from '../../base/text/parse/json.ts'
import {
  EXIT_LINE_PREFIX,
  EXIT_NEEDS_CONFIRMATION,
  EXIT_STATUS_HEADER,
} from '../../protocol/cluster/local-api.ts'
import { EXIT_STATUS } from '../../protocol/messages/exit-status.ts'
import { HTTP_RETRY_STATUS } from '../../protocol/messages/problem.ts'
import type { ProgressStep } from '../../protocol/messages/progress.ts'
import type { CommandOutcome } from './recorder.ts'

/** These steps follow the one that says what went wrong. */
const ADVICE_CODES: readonly ProgressStep['code'][] = ['not-known', 'goes-on', 'device-force-hint']

/** These steps prove that something was changed, even if the command then exits with status 1. */
const CHANGE_CODES: readonly ProgressStep['code'][] = [
  'hosts-gone',
  'agents-accepted',
  'device-imported',
  'history-not-imported',
  'configured',
  'forming',
  'backed-up',
  'taken-back',
]

const lastStepCodes = new WeakMap<FastifyReply, string>()
const repliesWithChanges = new WeakSet<FastifyReply>()

/** Notes a step of a streaming command. If the command fails, its last step is recorded as the reason. */
export function noteProgressStep(reply: FastifyReply, step: ProgressStep): void {
  if (CHANGE_CODES.includes(step.code)) repliesWithChanges.add(reply)
  if (ADVICE_CODES.includes(step.code)) return
  lastStepCodes.set(reply, step.code === 'declined' ? step.facts.why.code : step.code)
}

/**
 * Reports the outcome of a command to `finish`, before the client learns it.
 * @returns the payload to send instead of `payload`
 */
export async function observeResponse(
  reply: FastifyReply,
  payload: unknown,
  finish: (outcome: CommandOutcome) => Promise<void>,
): Promise<unknown> {
  if (payload instanceof Readable) {
    const output = new PassThrough()
    void relayStream(payload, output, (exit) => {
      const outcome = toOutcome(exit, lastStepCodes.get(reply))
      const isPartial = outcome.result === 'failed' && repliesWithChanges.has(reply)
      return finish(isPartial ? { ...outcome, result: 'partial' } : outcome)
    })
    return output
  }
  const text = typeof payload === 'string' || Buffer.isBuffer(payload) ? String(payload) : ''
  const exit = parseExitLine(text) ?? Number(reply.getHeader(EXIT_STATUS_HEADER) ?? toExitStatus(reply))
  const code = reply.statusCode >= 400 ? parseJsonObject(text)?.code : undefined
  await finish(toOutcome(exit, typeof code === 'string' ? code : undefined))
  return payload
}

/** Reads to the end even if the client has gone, because the command goes on without it. */
async function relayStream(
  input: Readable,
  output: PassThrough,
  finish: (exit: number | undefined) => Promise<void>,
): Promise<void> {
  const prefix = EXIT_LINE_PREFIX[0]!
  let trailer = ''
  try {
    for await (const chunk of input.setEncoding('utf8')) {
      const text = trailer + chunk
      const end = text.includes(prefix) ? text.indexOf(prefix) : text.length
      trailer = text.slice(end)
      if (output.writable) output.write(text.slice(0, end))
    }
  } catch {
    output.destroy()
  }
  await finish(parseExitLine(trailer))
  if (output.writable) output.end(trailer)
}

function parseExitLine(text: string): number | undefined {
  const index = text.lastIndexOf(EXIT_LINE_PREFIX)
  return index < 0 ? undefined : Number.parseInt(text.slice(index + EXIT_LINE_PREFIX.length), 10)
}

/** A server fault, or a restart in the middle of the command, may follow a change. */
function toExitStatus({ statusCode }: FastifyReply): number {
  if (statusCode < 400) return EXIT_STATUS.success
  return statusCode >= 500 || statusCode === HTTP_RETRY_STATUS
    ? EXIT_STATUS.indeterminate
    : EXIT_STATUS.negative
}

function toOutcome(exit: number | undefined, code: string | undefined): CommandOutcome {
  if (exit === EXIT_STATUS.success) return { result: 'succeeded' }
  if (exit === EXIT_NEEDS_CONFIRMATION) return { result: 'planned' }
  return { result: exit === EXIT_STATUS.negative ? 'failed' : 'unknown', code }
}
