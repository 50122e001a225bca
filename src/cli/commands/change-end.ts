import { toSafeJson } from '../../base/text/format/json.ts'
import { ensurePeriod } from '../../base/text/format/plurals-and-periods.ts'
import type { ParsedErrorResponse } from '../../base/text/parse/error-response.ts'
import { parseDuration } from '../../base/text/parse/time.ts'
import type { ChangeJson } from '../../protocol/change-gate/change.ts'
import { formatChangeReport } from '../../protocol/change-gate/format.ts'
import { DEFAULT_END_TIMEOUT_MS, toGateExitStatus } from '../../protocol/change-gate/report.ts'
import type { SettlingReply } from '../../protocol/change-gate/requests.ts'
import { endChangeRoute } from '../../protocol/change-gate/routes.ts'
import { EXIT_STATUS } from '../../protocol/messages/exit-status.ts'
import type { QueryArguments } from '../../tables/core/table.ts'
import type { CommandContext } from '../core/command.ts'
import { printCommandError } from '../core/io.ts'
import { runRemoteCommand } from '../core/remote-command.ts'

const RETRY_INTERVAL_MS = 2000

type EndFailure = ParsedErrorResponse & { readonly exit: number }

/** Repeats the request until there is a report, also through a failover or a restart of cts-auth. */
export async function runChangeEnd(
  request: object,
  args: QueryArguments,
  context: CommandContext,
): Promise<number> {
  const { io } = context
  const deadline = performance.now() + (parseDuration(String(args['wait-span'])) ?? DEFAULT_END_TIMEOUT_MS)
  let since: number | undefined
  let lastReason: string | undefined
  const reportWait = async (reason: string) => {
    if (reason !== lastReason) await io.err(`Waiting: ${ensurePeriod(reason)}\n`)
    lastReason = reason
  }
  for (;;) {
    const reply = await sendEnd({ ...request, since }, context)
    if ('exit' in reply) {
      const isAbsent = reply.code === 'unanswered' && reply.exit === EXIT_STATUS.failed && since === undefined
      // Status 1 would say that the change has failed.
      if (isAbsent || reply.exit === EXIT_STATUS.negative)
        return printCommandError(io, args, reply, EXIT_STATUS.failed)
      if (performance.now() > deadline) return printCommandError(io, args, reply, EXIT_STATUS.indeterminate)
      await reportWait(reply.sentence.split('\n')[0]!)
      await new Promise((resolve) => setTimeout(resolve, RETRY_INTERVAL_MS))
    } else if (reply.state === 'settling') {
      since = reply.since
      await reportWait(reply.reason)
    } else {
      if (since === undefined)
        await io.err(
          'The change had already ended, and this is its stored report. For a new one, add: again\n',
        )
      await io.out(args.json ? `${toSafeJson(reply, 4)}\n` : formatChangeReport(reply, args))
      return toGateExitStatus(reply)
    }
  }
}

async function sendEnd(
  body: object,
  context: CommandContext,
): Promise<ChangeJson | SettlingReply | EndFailure> {
  const chunks: Buffer[] = []
  const out = async (chunk: string | Uint8Array) => void chunks.push(Buffer.from(chunk))
  const request = () => ({ path: endChangeRoute.path, body })
  const command = { usage: 'change end', summary: '', handledBy: 'cts-auth', mutates: true, request } as const
  await runRemoteCommand(command, { json: true }, { ...context, io: { ...context.io, out } })
  try {
    return JSON.parse(Buffer.concat(chunks).toString())
  } catch {
    const problem = 'the response was interrupted'
    return { code: 'unanswered', facts: { problem }, sentence: problem, exit: EXIT_STATUS.indeterminate }
  }
}
