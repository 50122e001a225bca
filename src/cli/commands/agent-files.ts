import { type NetqConfig, readNetqConfig } from '../../config/netq-yml.ts'
import { ConfigError } from '../../config/yml-file.ts'
import { EXIT } from '../../model/messages/exit.ts'
import { errorMessage } from '../../platform/log.ts'
import { type Paths, resolvePaths } from '../../platform/paths.ts'
import type { QueryArguments } from '../../tables/core/table.ts'
import type { CommandContext } from '../core/command.ts'
import type { CommandIo } from '../core/io.ts'
import { printCommandError } from '../core/report-error.ts'
import { RootRequiredError } from '../core/sudo.ts'
import { getTargetByName } from '../core/targets.ts'

/** The files of the node that a command is for. */
export const getNodePaths = ({ targets, on }: CommandContext) =>
  resolvePaths((on === undefined ? targets.node : getTargetByName(targets, on)).root)

/**
 * Throws a sentence if this user may not change this node. Where the node is the machine (its root folder is
 * `/`) only root may; elsewhere the file system decides.
 * @param command what was typed, without `netq`
 */
export function requireRoot(paths: Paths, command: string): void {
  if (paths.root !== '/' || process.getuid?.() === 0) return
  throw new RootRequiredError(`that needs root, and nothing was changed. Type: sudo netq ${command}`)
}

/**
 * What the agent is configured to. On a telemetry server the file may hold keys of receivers, and is then not
 * for everybody.
 * @param command what was typed, without `netq`
 */
export async function readAgentConfig(paths: Paths, command: string): Promise<NetqConfig['agent']> {
  try {
    return (await readNetqConfig(paths)).agent
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EACCES') throw error
    throw new RootRequiredError(`${paths.netqConfig} is not for everybody here. Type: sudo netq ${command}`)
  }
}

/** Why netq.yml was not written, in a sentence. */
export function formatWriteError(error: unknown, paths: Paths): string {
  if (error instanceof ConfigError) return `${error.message}\nNothing was changed. Correct the file first.`
  const { code } = error as NodeJS.ErrnoException
  const advice = code === 'EACCES' || code === 'EPERM' ? ' Try it with sudo.' : ''
  return `netq: ${paths.netqConfig} cannot be written (${errorMessage(error)}). Nothing was changed.${advice}`
}

/** What is wrong with a configuration; one line a mistake. */
export const formatConfigError = (error: unknown) =>
  error instanceof ConfigError ? error.message : errorMessage(error)

/** Says why nothing is shown of an agent that cannot use its configuration. @returns the exit status */
export async function reportBadConfig(error: unknown, args: QueryArguments, io: CommandIo): Promise<number> {
  if (error instanceof RootRequiredError) throw error
  const sentence = `netq-agent cannot use its configuration:\n${formatConfigError(error)}`
  return printCommandError(io, args, { code: 'bad-configuration', facts: {}, sentence }, EXIT.negative)
}
