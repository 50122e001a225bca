/** Commands that read or change the agent configuration (netq.yml) and services of the local node. */

import { existsSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { listConfigFiles, type NetqConfig, readNetqConfig, VRF_NAME_PATTERN } from '../../config/netq-yml.ts'
import {
  type AgentServers,
  writeAgentLogLevel,
  writeAgentServers,
  writeAgentStats,
} from '../../config/netq-yml-edit.ts'
import { validateServers } from '../../config/servers.ts'
import { ConfigError } from '../../config/yml-file.ts'
import { EXIT, UserError } from '../../model/messages/exit.ts'
import { createSupervisor, type ServiceName } from '../../platform/daemon/supervisor.ts'
import { publishFile, replaceFile } from '../../platform/files.ts'
import { errorMessage } from '../../platform/log.ts'
import { type Paths, resolvePaths } from '../../platform/paths.ts'
import type { QueryArguments } from '../../tables/core/table.ts'
import { formatAge } from '../../text/format/duration.ts'
import { toSafeJson } from '../../text/format/json.ts'
import { formatTable } from '../../text/format/table.ts'
import type { CommandContext } from '../core/command.ts'
import type { CommandIo } from '../core/io.ts'
import { printCommandError } from '../core/io.ts'
import { RootRequiredError } from '../core/sudo.ts'
import { getTargetByName } from '../core/targets.ts'
import {
  getConnectionStatus,
  listAgentWarnings,
  readLocalAgentState,
  toAgentStateJson,
} from './agent-status.ts'

/** Returns the file paths of the node that the command targets. */
const getNodePaths = ({ targets, on }: CommandContext) =>
  resolvePaths((on === undefined ? targets.node : getTargetByName(targets, on)).root)

/**
 * Throws unless the user may modify this node. If the node's root directory is `/`, only root may; otherwise
 * file permissions decide.
 * @param command the command line without `netq`, for the sudo hint
 */
function requireRoot(paths: Paths, command: string): void {
  if (paths.root !== '/' || process.getuid?.() === 0) return
  throw new RootRequiredError(`this command requires root. Nothing was changed. Run: sudo netq ${command}`)
}

/**
 * Reads the agent configuration. On a telemetry server the file may hold receiver credentials, and is then
 * not world-readable.
 * @param command the command line without `netq`, for the sudo hint
 */
async function readAgentConfig(paths: Paths, command: string): Promise<NetqConfig['agent']> {
  try {
    return (await readNetqConfig(paths)).agent
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EACCES') throw error
    throw new RootRequiredError(`${paths.netqConfig} is not readable by this user. Run: sudo netq ${command}`)
  }
}

function formatWriteError(error: unknown, paths: Paths): string {
  if (error instanceof ConfigError)
    return `${error.message}\nNothing was changed. Fix the file and try again.`
  const { code } = error as NodeJS.ErrnoException
  const advice = code === 'EACCES' || code === 'EPERM' ? ' Try again with sudo.' : ''
  return `netq: cannot write ${paths.netqConfig} (${errorMessage(error)}). Nothing was changed.${advice}`
}

/** Formats a configuration error, with one line per validation error. */
const formatConfigError = (error: unknown) =>
  error instanceof ConfigError ? error.message : errorMessage(error)

/** Reports an invalid agent configuration, and returns the exit status. */
async function reportBadConfig(error: unknown, args: QueryArguments, io: CommandIo): Promise<number> {
  if (error instanceof RootRequiredError) throw error
  const sentence = `The netq-agent configuration is invalid:\n${formatConfigError(error)}`
  return printCommandError(io, args, { code: 'bad-configuration', facts: {}, sentence }, EXIT.negative)
}

/**
 * `netq config show agent [json]`: lists the effective settings, defaults included, by their netq.yml keys.
 */
export async function showAgentSettings(args: QueryArguments, context: CommandContext): Promise<number> {
  const { io } = context
  let agent: NetqConfig['agent']
  try {
    agent = await readAgentConfig(getNodePaths(context), 'config show agent')
  } catch (error) {
    return reportBadConfig(error, args, io)
  }
  const toYamlKey = (name: string) => name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`)
  const rows = Object.entries(agent).map(([name, value]) => [toYamlKey(name), [value].flat().join(', ')])
  const footer = 'Sensor and container data is collected automatically when present.'
  await io.out(`${args.json ? toSafeJson({ agent }, 4) : formatTable(['Setting', 'Value'], rows) + footer}\n`)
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
    `Interface statistics will be ${on ? 'enabled' : 'disabled'} after a restart. Run: netq config restart agent\n`,
  )
  return EXIT.success
}

/** `netq config (add|del) agent loglevel ...` */
export async function setAgentLogLevel(args: QueryArguments, context: CommandContext): Promise<number> {
  const paths = getNodePaths(context)
  const level = LOG_LEVELS.find((name) => args[name])
  const desired = level ?? DEFAULT_LOG_LEVEL
  requireRoot(paths, `config add agent loglevel ${desired}`)
  const write = () => writeAgentLogLevel(paths, level)
  if (!(await applySetting(context, write, ({ logLevel }) => logLevel === desired))) return EXIT.negative
  await context.io.out(`netq-agent log level set to ${desired}. A running agent applies it within 2 s.\n`)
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

/** Updates netq.yml. Prints an error and returns false if the write fails or the change is not effective. */
async function applySetting(
  context: CommandContext,
  write: () => Promise<boolean>,
  isEffective: (agent: NetqConfig['agent']) => boolean,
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
    if (isEffective((await readNetqConfig(paths)).agent)) return true
  } catch (error) {
    await io.err(
      `The change was saved, but netq-agent will reject its configuration:\n${formatConfigError(error)}\n`,
    )
    return false
  }
  await io.err(
    `The change will not take effect: a file in ${paths.netqConfigDir} overrides ${paths.netqConfig}. Change the setting there.\n`,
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
  if (configured) return 'enabled, but not collected yet. Run: netq config restart agent'
  return collecting
    ? 'disabled, but still collected. Run: netq config restart agent'
    : 'disabled. To enable them, run: netq config add stats'
}

const SECRET_FILE_MODE = 0o600

/** `netq config add server ...` */
export async function addAgentServers(args: QueryArguments, context: CommandContext): Promise<number> {
  const validation = validateServers(String(args.server).split(' '), 'agent')
  if ('problem' in validation) throw new UserError(validation.problem)
  const port = args.port === true ? Number(args['1025-65535']) : undefined
  if (port !== undefined && validation.addresses.length > 1) {
    throw new UserError('a three-server cluster always uses port 6379. Nothing was changed. Omit the port.')
  }
  const vrf = typeof args.vrf === 'string' ? args.vrf : undefined
  if (vrf !== undefined && !VRF_NAME_PATTERN.test(vrf)) {
    throw new UserError(`${JSON.stringify(vrf)} is not a valid VRF name. Nothing was changed.`)
  }
  const token = typeof args.token === 'string' ? args.token : undefined
  if (token !== undefined && !/^[\w-]{1,128}$/.test(token)) {
    throw new UserError(
      'invalid enrollment token. Nothing was changed. To create one, run on a telemetry server: netq config ts add enrollment-token <name>',
    )
  }
  const words = [
    ...validation.addresses,
    ...(port === undefined ? [] : ['port', port]),
    ...(vrf === undefined ? [] : ['vrf', vrf]),
    ...(token === undefined ? [] : ['token', token]),
  ]
  const desired = {
    servers: validation.addresses,
    ...(port === undefined ? {} : { port }),
    ...(vrf === undefined ? {} : { vrf }),
  }
  return updateServers(context, `config add server ${words.join(' ')}`, desired, token)
}

/** `netq config del server` */
export function deleteAgentServers(_args: QueryArguments, context: CommandContext): Promise<number> {
  return updateServers(context, 'config del server', {})
}

async function updateServers(
  context: CommandContext,
  command: string,
  desired: AgentServers,
  token?: string,
): Promise<number> {
  const { io } = context
  const paths = getNodePaths(context)
  requireRoot(paths, command)
  let changed: boolean
  // Stage the token first and publish it last, so that a full disk cannot leave a partial change.
  const stagedToken = `${paths.agentToken}.new`
  try {
    if (token !== undefined) replaceFile(stagedToken, `${token}\n`, SECRET_FILE_MODE)
    changed = await writeAgentServers(paths, desired)
  } catch (error) {
    rmSync(stagedToken, { force: true })
    await io.err(`${formatWriteError(error, paths)}\n`)
    return EXIT.negative
  }
  if (token !== undefined) publishFile(stagedToken, paths.agentToken)
  if (desired.servers === undefined) {
    rmSync(paths.agentToken, { force: true })
    if (!changed) await io.out(`${paths.netqConfig} has no server configured. Nothing was changed.\n`)
  }
  const services = createSupervisor(paths)
  // On a node, netqd relays `netq show` to the servers, and reads their addresses only at startup.
  const hasNetqd = (await services.running('netqd')) !== undefined
  const status = hasNetqd
    ? await runWithProgress(io, 'Restarting netqd', () => services.restart('netqd'))
    : EXIT.success
  return status | (await reportEffectiveServers(paths, desired, { quiet: hasNetqd, changed }, context))
}

/**
 * Prints the servers that the agent will use. They differ from the desired ones if a drop-in file overrides
 * netq.yml.
 * @param options `quiet`: print nothing if they match, because the NetQ 1.2 HA guide shows only the netqd
 *   restart; `changed`: whether netq.yml was modified
 */
async function reportEffectiveServers(
  paths: Paths,
  desired: AgentServers,
  { quiet, changed }: Readonly<Record<'quiet' | 'changed', boolean>>,
  { io }: CommandContext,
): Promise<number> {
  let agent: NetqConfig['agent']
  try {
    agent = (await readNetqConfig(paths)).agent
  } catch (error) {
    const subject = changed ? 'The change was saved, but netq-agent' : 'netq-agent'
    await io.err(`${subject} will reject its configuration:\n${formatConfigError(error)}\n`)
    return EXIT.negative
  }
  const isEffective =
    agent.servers.join() === (desired.servers ?? ['127.0.0.1']).join() &&
    agent.port === (desired.port ?? 6379) &&
    agent.vrf === (desired.vrf ?? 'default')
  if (isEffective && quiet) return EXIT.success
  const port = agent.port === 6379 ? '' : ` port ${agent.port}`
  const vrf = agent.vrf === 'default' ? '' : ` vrf ${agent.vrf}`
  await io.out(
    `netq-agent will use ${agent.servers.join(', ')}${port}${vrf} after a restart. Run: netq config restart agent\n`,
  )
  if (agent.vrf !== 'default' && !existsSync(join('/sys/class/net', agent.vrf)))
    await io.err(
      `VRF ${agent.vrf} does not exist on this node. netq-agent and netqd cannot reach any server until it is created.\n`,
    )
  if (isEffective) return EXIT.success
  const overrides = listConfigFiles(paths).slice(1).join(', ')
  await io.err(
    `The setting in ${paths.netqConfig} is overridden by ${overrides}. Change the setting there.\n`,
  )
  return EXIT.negative
}

/** `netq config show server [json]` */
export async function showAgentServers(args: QueryArguments, context: CommandContext): Promise<number> {
  const { io } = context
  const paths = getNodePaths(context)
  let agent: NetqConfig['agent']
  try {
    agent = await readAgentConfig(paths, 'config show server')
  } catch (error) {
    return reportBadConfig(error, args, io)
  }
  const state = readLocalAgentState(paths, (await createSupervisor(paths).running('netq-agent'))?.pid)
  const { port, vrf } = agent
  const servers = agent.servers.map((server) => ({
    server,
    port,
    vrf,
    ...getConnectionStatus(state, server),
  }))
  if (args.json) {
    const toSeconds = (ms: number | undefined) => (ms === undefined ? null : ms / 1000)
    const json = {
      servers: servers.map(({ lastTried, ...row }) => ({ ...row, lastTried: toSeconds(lastTried) })),
      agent: toAgentStateJson(state),
    }
    await io.out(`${toSafeJson(json, 4)}\n`)
    return EXIT.success
  }
  const now = Date.now()
  const formatLastTried = (at: number | undefined) => (at === undefined ? '-' : `${formatAge(now - at)} ago`)
  const rows = servers.map((row) => [
    row.server,
    String(row.port),
    row.vrf,
    row.status,
    formatLastTried(row.lastTried),
  ])
  const lines = listAgentWarnings(state, agent.servers, now).map((line) => `${line}\n`)
  await io.out(formatTable(['Server', 'Port', 'Vrf', 'Status', 'Last Tried'], rows) + lines.join(''))
  return EXIT.success
}

/** `netq config (start|stop|status|restart) agent` */
export async function controlAgent(args: QueryArguments, context: CommandContext): Promise<number> {
  const { io } = context
  const paths = getNodePaths(context)
  const services = createSupervisor(paths)
  const name: ServiceName = 'netq-agent'
  const verb = (['start', 'stop', 'restart'] as const).find((word) => args[word] === true)
  if (verb !== undefined) requireRoot(paths, `config ${verb} agent`)
  const running = await services.running(name)
  if (args.restart) return launchAgent(paths, io, 'Restarting', () => services.restart(name))
  if (args.start) {
    if (!running) return launchAgent(paths, io, 'Starting', () => services.start(name))
    await io.out(`netq-agent is already running (pid ${running.pid}).\n`)
    return EXIT.success
  }
  if (args.stop) {
    if (running) return runWithProgress(io, 'Stopping netq-agent', () => services.stop(name))
    await io.out('netq-agent is not running.\n')
    return EXIT.success
  }
  if (!running) {
    await io.out('netq-agent is not running. To start it, run: netq config start agent\n')
    return EXIT.negative
  }
  const { status } = readLocalAgentState(paths, running.pid)
  const since = status ? `: ${status.sentence} (for ${formatAge(Date.now() - status.since)})` : ''
  const lines = [`netq-agent is running (pid ${running.pid})${since}`]
  if (status) lines.push(...listAgentWarnings({ status }, status.servers, Date.now()))
  await io.out(`${lines.join('\n')}\n`)
  return EXIT.success
}

/**
 * Starts or restarts the agent, and reports success once it has written its status or has survived
 * STARTUP_WAIT_MS. An invalid configuration is rejected first, so that a running agent keeps running.
 */
async function launchAgent(
  paths: Paths,
  io: CommandContext['io'],
  label: string,
  action: () => Promise<void>,
): Promise<number> {
  try {
    await readNetqConfig(paths)
  } catch (error) {
    await io.err(
      `${formatConfigError(error)}\nNothing was started or stopped. Fix the configuration and try again.\n`,
    )
    return EXIT.negative
  }
  return runWithProgress(io, `${label} netq-agent`, async () => {
    await action()
    const services = createSupervisor(paths)
    for (const deadline = Date.now() + STARTUP_WAIT_MS; Date.now() < deadline; ) {
      const running = await services.running('netq-agent')
      if (!running)
        throw new Error(`netq-agent exited during startup. See the end of ${paths.logs['netq-agent']}`)
      if (readLocalAgentState(paths, running.pid).status) return
      await new Promise((resolve) => setTimeout(resolve, 20))
    }
  })
}

/**
 * The agent writes its status as soon as its startup checks pass. An agent that is still alive after this
 * long also counts as started; 1 s reported false successes on busy machines.
 */
const STARTUP_WAIT_MS = 10_000

/** Prints the label, runs the action, and appends the outcome to the same line. */
async function runWithProgress(
  io: CommandContext['io'],
  label: string,
  action: () => Promise<void>,
): Promise<number> {
  await io.out(`${label}... `)
  try {
    await action()
  } catch (error) {
    await io.out('Failed!\n')
    await io.err(`netq: ${errorMessage(error)}\n`)
    return EXIT.negative
  }
  await io.out('Success!\n')
  return EXIT.success
}
