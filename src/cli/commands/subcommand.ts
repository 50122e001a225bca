/** Lets a command be built from others, with the same rights, messages and audit entries. */

import { UserError } from '../../protocol/messages/exit-status.ts'
import type { CommandContext } from '../core/command.ts'
import { runRemoteCommand } from '../core/remote-command.ts'
import { findCommand } from '../parse/match.ts'

/** Runs a command line without `netq`, and resolves to its exit status. */
export async function runSubcommand(words: readonly string[], context: CommandContext): Promise<number> {
  const found = findCommand(context.commands, words)
  if ('problem' in found) throw new UserError(found.problem)
  const { command, args } = found
  if ('run' in command) return command.run(args, context)
  // A console user must not have this process read a file.
  const input = context.session === undefined ? await command.readInput?.(args, context.io) : undefined
  return runRemoteCommand(command, { ...args, ...input }, context)
}

export async function captureCommand(
  words: readonly string[],
  context: CommandContext,
): Promise<{ readonly status: number; readonly out: string; readonly err: string }> {
  const out: Buffer[] = []
  const err: string[] = []
  const status = await runSubcommand(words, {
    ...context,
    io: {
      out: async (chunk) => void out.push(Buffer.from(chunk)),
      err: async (text) => void err.push(text),
      confirm: async () => undefined,
    },
  })
  return { status, out: Buffer.concat(out).toString(), err: err.join('') }
}
