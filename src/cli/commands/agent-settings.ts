import { type NetqConfig, readNetqConfig } from '../../config/netq-yml.ts'
import { writeAgentLogLevel, writeAgentStats } from '../../config/netq-yml-edit.ts'
import { EXIT } from '../../model/messages/exit.ts'
import { createSupervisor } from '../../platform/daemon/supervisor.ts'
import type { QueryArguments } from '../../tables/core/table.ts'
import { toSafeJson } from '../../text/format/safe-json.ts'
import { formatTable } from '../../text/format/table.ts'
import type { CommandContext } from '../core/command.ts'
import {
  formatConfigError,
  formatWriteError,
  getNodePaths,
  readAgentConfig,
  reportBadConfig,
  requireRoot,
} from './agent-files.ts'
import { readLocalAgentState } from './agent-status.ts'

/** `netq config show agent [json]`: by the keys of netq.yml, with what holds where it has none. */
export async function showAgentSettings(args: QueryArguments, context: CommandContext): Promise<number> {
  const { io } = context
  let agent: NetqConfig['agent']
  try {
    agent = await readAgentConfig(getNodePaths(context), 'config show agent')
  } catch (error) {
    return reportBadConfig(error, args, io)
  }
  const keyIn = (name: string) => name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`)
  const rows = Object.entries(agent).map(([name, value]) => [keyIn(name), [value].flat().join(', ')])
  const always = 'Sensors and containers need no setting: they are collected where there are any.'
  await io.out(`${args.json ? toSafeJson({ agent }, 4) : formatTable(['Setting', 'Value'], rows) + always}\n`)
  return EXIT.success
}

/** `netq config (add|del) [agent] stats` */
export async function setAgentStats(args: QueryArguments, context: CommandContext): Promise<number> {
  const { io } = context
  const paths = getNodePaths(context)
  const on = args.add === true
  requireRoot(paths, `config ${on ? 'add' : 'del'} agent stats`)
  if (
    !(await applySetting(
      context,
      () => writeAgentStats(paths, on),
      ({ stats }) => stats === on,
    ))
  )
    return EXIT.negative
  await io.out(
    `Interface statistics will be ${on ? 'collected' : 'left out'} after: netq config restart agent\n`,
  )
  return EXIT.success
}

/** `netq config (add|del) agent loglevel ...` */
export async function setAgentLogLevel(args: QueryArguments, context: CommandContext): Promise<number> {
  const paths = getNodePaths(context)
  const level = LOG_LEVELS.find((one) => args[one])
  const wanted = level ?? DEFAULT_LOG_LEVEL
  requireRoot(paths, `config add agent loglevel ${wanted}`)
  const write = () => writeAgentLogLevel(paths, level)
  if (!(await applySetting(context, write, ({ logLevel }) => logLevel === wanted))) return EXIT.negative
  await context.io.out(`netq-agent logs from ${wanted} on; one that runs does so within 2 s\n`)
  return EXIT.success
}

/** `netq config show agent loglevel [json]` */
export async function showAgentLogLevel(args: QueryArguments, context: CommandContext): Promise<number> {
  const { logLevel } = await readAgentConfig(getNodePaths(context), 'config show agent loglevel')
  const text = args.json ? JSON.stringify({ loglevel: logLevel }, null, 4) : `Log level: ${logLevel}`
  await context.io.out(`${text}\n`)
  return EXIT.success
}

const LOG_LEVELS = ['debug', 'info', 'warning', 'error'] as const
const DEFAULT_LOG_LEVEL = 'info'

/** Changes netq.yml; false, and said why, where that fails or is not what the agent reads then. */
async function applySetting(
  context: CommandContext,
  write: () => Promise<boolean>,
  isSo: (agent: NetqConfig['agent']) => boolean,
): Promise<boolean> {
  const { io } = context
  const paths = getNodePaths(context)
  try {
    await write()
  } catch (error) {
    await io.err(`${formatWriteError(error, paths)}\n`)
    return false
  }
  try {
    if (isSo((await readNetqConfig(paths)).agent)) return true
  } catch (error) {
    await io.err(
      `That is written, but netq-agent will refuse its configuration:\n${formatConfigError(error)}\n`,
    )
    return false
  }
  await io.err(
    `That is not what netq-agent will do: a file in ${paths.netqConfigDir} overrides ${paths.netqConfig}. Change it there.\n`,
  )
  return false
}

/** `netq config show agent stats [json]` */
export async function showAgentStats(args: QueryArguments, context: CommandContext): Promise<number> {
  const { io } = context
  const paths = getNodePaths(context)
  let configured: NetqConfig['agent']['stats']
  try {
    configured = (await readAgentConfig(paths, 'config show agent stats')).stats
  } catch (error) {
    return reportBadConfig(error, args, io)
  }
  const { status } = readLocalAgentState(paths, (await createSupervisor(paths).running('netq-agent'))?.pid)
  const collecting = status?.stats === true
  if (args.json) {
    await io.out(`${JSON.stringify({ stats: { configured, collecting } }, null, 4)}\n`)
    return EXIT.success
  }
  await io.out(`Interface statistics: ${describeStats(configured, collecting)}\n`)
  return EXIT.success
}

function describeStats(configured: boolean, collecting: boolean): string {
  if (configured && collecting) return 'collected every 15 s'
  if (configured) return 'configured, and not collected before: netq config restart agent'
  return collecting
    ? 'collected until: netq config restart agent'
    : 'off; to turn them on: netq config add stats'
}
