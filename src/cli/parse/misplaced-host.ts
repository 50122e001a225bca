import { POSITIONAL_NAMES } from '../../protocol/grammar/view-words.ts'
import { EXIT_STATUS } from '../../protocol/messages/exit-status.ts'
import type { QueryArguments } from '../../tables/core/table.ts'
import { type CliCommand, type CommandContext, getCommandGrammar } from '../core/command.ts'
import { getTargetByName } from '../core/target-servers.ts'
import { isReportingHost } from './completion.ts'
import { findCommand } from './match.ts'
import { moveToFront } from './repairs.ts'

interface FinishedCommand {
  readonly words: readonly string[]
  readonly command: CliCommand
  readonly args: QueryArguments
  readonly status: number
}

/**
 * `show bgp leaf01` is valid, and lists the sessions of other nodes to leaf01. Most users want leaf01's own,
 * so this prints that command on standard error.
 */
export async function hintAtMisplacedHost(
  { words, command, args, status }: FinishedCommand,
  { io, commands, targets, on }: CommandContext,
): Promise<void> {
  if (status === EXIT_STATUS.failed || args.json || args.count || args.hostname !== undefined) return
  const name = [...POSITIONAL_NAMES, 'interface'].map((argument) => args[argument]).find(Boolean)
  if (typeof name !== 'string' || !getCommandGrammar(command).takesHostname) return
  // The lookup goes first, because it takes less time than parsing again.
  const target = on === undefined ? targets.servers[0]! : getTargetByName(targets, on)
  if (!/^\w[\w.-]*$/.test(name) || !(await isReportingHost(name, target))) return
  const moved = moveToFront(words, words.lastIndexOf(name))
  const found = findCommand(commands, moved)
  if ('problem' in found || found.command.usage !== command.usage) return
  const line = moved.map((word) => (/^[\w.:/,=+-]+$/.test(word) ? word : `'${word}'`)).join(' ')
  await io.err(`For what ${name} itself reports, put the hostname first: netq ${line}\n`)
}
