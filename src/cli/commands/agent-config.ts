/** Commands that read or change the agent configuration (netq.yml) and services of the local node. */

import { existsSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { readAgentSecret, writeNewAgentSecret } from '../../base/config/agent-secret-file.ts'
import { ConfigError } from '../../base/config/config-error.ts'
import { type NetqConfig, readNetqConfig, VRF_NAME_PATTERN } from '../../base/config/netq-yml.ts'
import {
  type AgentServers,
  writeAgentLogLevel,
  writeAgentServers,
  writeAgentStatsEnabled,
} from '../../base/config/netq-yml-edit.ts'
import { writeNodeApiToken } from '../../base/config/node-api-token.ts'
import { validateServerList } from '../../base/config/server-list-validation.ts'
import { listConfigFiles } from '../../base/config/yaml-files.ts'
import { createSupervisor, type ServiceName } from '../../base/platform/daemon/supervisor.ts'
import { commitTempFile, replaceFile } from '../../base/platform/files.ts'
import { errorMessage } from '../../base/platform/log.ts'
import { type InstallPaths, resolvePaths } from '../../base/platform/paths.ts'
import { formatAge } from '../../base/text/format/duration.ts'
import { toSafeJson } from '../../base/text/format/json.ts'
import { formatTable } from '../../base/text/format/table.ts'
import { API_TOKEN_PATTERN } from '../../base/text/net/api-token.ts'
import { EXIT_STATUS, UserError } from '../../protocol/messages/exit-status.ts'
import type { CommandContext, CommandHandler } from '../core/command.ts'
import { type CommandIo, printCommandError, printResult } from '../core/io.ts'
import { readSecretLine } from '../core/secret-input.ts'
import { RootRequiredError } from '../core/sudo.ts'
import { getTargetByName } from '../core/target-servers.ts'
import {
  getConnectionStatus,
  listAgentWarnings,
  readLocalAgentState,
  toAgentStateJson,
} from './agent-status.ts'
import { confirmPins, listUnpinnedServers, parsePins, type ServerPins, savePins } from './server-trust.ts'

type AgentConfig = NetqConfig['agent']

/** Returns the file paths of the node that the command targets. */
const getNodePaths = ({ targets, on }: CommandContext) =>
  resolvePaths((on === undefined ? targets.node : getTargetByName(targets, on)).root)

/**
 * Throws unless the user may modify this node. If the node's root directory is `/`, only root may; otherwise
 * file permissions decide.
 * @param command the command line without `netq`, for the sudo hint
 */
function requireRoot(paths: InstallPaths, command: string): void {
  if (paths.root !== '/' || process.getuid?.() === 0) return
  throw new RootRequiredError(`this command requires root. Nothing was changed. Run: sudo netq ${command}`)
}

/**
 * Reads the agent configuration. On a telemetry server the file may hold receiver credentials, and is then
 * not world-readable.
 * @param command the command line without `netq`, for the sudo hint
 */
async function readAgentConfig(paths: InstallPaths, command: string): Promise<AgentConfig> {
  try {
    return (await readNetqConfig(paths)).agent
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EACCES') throw error
    throw new RootRequiredError(`${paths.netqConfig} is not readable by this user. Run: sudo netq ${command}`)
  }
}

/** These print one line, on standard output or standard error, and return the exit status. */
const succeed = (io: CommandIo, text: string) => printResult(io, `${text}\n`)
const fail = (io: CommandIo, text: string) => io.err(`${text}\n`).then(() => EXIT_STATUS.negative)

const RESTART_HINT = 'Run: netq config restart agent'
const SAVED_BUT_INVALID = 'The change was saved, but netq-agent will reject its configuration'

function formatWriteError(error: unknown, paths: InstallPaths): string {
  if (error instanceof ConfigError)
    return `${error.message}\nNothing was changed. Fix the file and try again.`
  const { code } = error as NodeJS.ErrnoException
  const advice = code === 'EACCES' || code === 'EPERM' ? ' Try again with sudo.' : ''
  return `netq: cannot write ${paths.netqConfig} (${errorMessage(error)}). Nothing was changed.${advice}`
}

/** Formats a configuration error, with one line per validation error. */
const formatConfigError = (error: unknown) =>
  error instanceof ConfigError ? error.message : errorMessage(error)

/** Defines a `config show` command, which prints the rendered configuration or the reason it is invalid. */
function defineShowCommand(
  command: string,
  render: (agent: AgentConfig, json: boolean, paths: InstallPaths) => Promise<string>,
): CommandHandler {
  return async (args, context) => {
    const paths = getNodePaths(context)
    let agent: AgentConfig
    try {
      agent = await readAgentConfig(paths, command)
    } catch (error) {
      if (error instanceof RootRequiredError) throw error
      const sentence = `The netq-agent configuration is invalid:\n${formatConfigError(error)}`
      const failure = { code: 'bad-configuration', facts: {}, sentence }
      return printCommandError(context.io, args, failure, EXIT_STATUS.negative)
    }
    return succeed(context.io, await render(agent, args.json === true, paths))
  }
}

const readAgentState = async (paths: InstallPaths) =>
  readLocalAgentState(paths, (await createSupervisor(paths).running('netq-agent'))?.pid)

/** Lists the effective settings, defaults included, by their netq.yml keys. */
export const showAgentSettings = defineShowCommand('config show agent', async (agent, json) => {
  const toYamlKey = (name: string) => name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`)
  const rows = Object.entries(agent).map(([name, value]) => [toYamlKey(name), [value].flat().join(', ')])
  const footer = 'Sensor and container data is collected automatically when present.'
  return json ? toSafeJson({ agent }, 4) : formatTable(['Setting', 'Value'], rows) + footer
})

export const showAgentStatsSetting = defineShowCommand(
  'config show agent stats',
  async ({ stats }, json, paths) => {
    const collecting = (await readAgentState(paths)).status?.stats === true
    if (json) return JSON.stringify({ stats: { configured: stats, collecting } }, null, 4)
    return `Interface statistics: ${describeStats(stats, collecting)}`
  },
)

function describeStats(configured: boolean, collecting: boolean): string {
  if (configured && collecting) return 'collected every 15 s'
  if (configured) return `enabled (pending agent restart). ${RESTART_HINT}`
  if (collecting) return `disabled (pending agent restart). ${RESTART_HINT}`
  return 'disabled. To enable them, run: netq config add stats'
}

export const showAgentServers = defineShowCommand('config show server', async (agent, json, paths) => {
  const state = await readAgentState(paths)
  const { port, vrf } = agent
  const toRow = (server: string) => ({ server, port, vrf, ...getConnectionStatus(state, server, json) })
  const rows = agent.servers.map(toRow)
  if (json) {
    const toSeconds = (ms: number | undefined) => (ms === undefined ? null : ms / 1000)
    const servers = rows.map(({ lastTried, ...row }) => ({ ...row, lastTried: toSeconds(lastTried) }))
    return toSafeJson({ servers, agent: toAgentStateJson(state) }, 4)
  }
  const now = Date.now()
  const formatTime = (at: number | undefined) => (at === undefined ? '-' : `${formatAge(now - at)} ago`)
  const cells = rows.map((row) => [row.server, String(port), vrf, row.status, formatTime(row.lastTried)])
  const table = formatTable(['Server', 'Port', 'Vrf', 'Status', 'Last Tried'], cells)
  return [table.trimEnd(), ...listAgentWarnings(state, agent.servers, now)].join('\n')
})

export const showAgentLogLevel: CommandHandler = async ({ json }, context) => {
  const { logLevel } = await readAgentConfig(getNodePaths(context), 'config show agent loglevel')
  return succeed(context.io, json ? toSafeJson({ loglevel: logLevel }, 4) : `Log level: ${logLevel}`)
}

export const setAgentStatsEnabled: CommandHandler = async (args, context) => {
  const paths = getNodePaths(context)
  const on = args.add === true
  requireRoot(paths, `config ${on ? 'add' : 'del'} agent stats`)
  const problem = await applySetting(paths, writeAgentStatsEnabled(paths, on), ({ stats }) => stats === on)
  const message = `Interface statistics will be ${on ? 'enabled' : 'disabled'} after a restart.`
  return problem ? fail(context.io, problem) : succeed(context.io, `${message} ${RESTART_HINT}`)
}

export const setAgentLogLevel: CommandHandler = async (args, context) => {
  const paths = getNodePaths(context)
  const level = (['debug', 'info', 'warning', 'error'] as const).find((name) => args[name])
  const desired = level ?? 'info'
  requireRoot(paths, `config add agent loglevel ${desired}`)
  const write = writeAgentLogLevel(paths, level)
  const problem = await applySetting(paths, write, ({ logLevel }) => logLevel === desired)
  const message = `netq-agent log level set to ${desired}. A running agent applies it within 2 s.`
  return problem ? fail(context.io, problem) : succeed(context.io, message)
}

/** Awaits an edit of netq.yml. Returns an error message if it fails or does not take effect. */
async function applySetting(
  paths: InstallPaths,
  write: Promise<unknown>,
  isEffective: (agent: AgentConfig) => boolean,
): Promise<string | undefined> {
  try {
    await write
  } catch (error) {
    return formatWriteError(error, paths)
  }
  try {
    if (isEffective((await readNetqConfig(paths)).agent)) return undefined
  } catch (error) {
    return `${SAVED_BUT_INVALID}:\n${formatConfigError(error)}`
  }
  return `The change will not take effect: a file in ${paths.netqConfigDir} overrides ${paths.netqConfig}. Change the setting there.`
}

const SECRET_FILE_MODE = 0o600

export const addAgentServers: CommandHandler = async (args, context) => {
  const validation = validateServerList(String(args.server).split(' '), 'agent')
  if ('problem' in validation) throw new UserError(validation.problem)
  const port = args.port === true ? Number(args['1025-65535']) : undefined
  if (port !== undefined && validation.addresses.length > 1)
    throw new UserError('a three-server cluster always uses port 6379. Nothing was changed. Omit the port.')
  const vrf = typeof args.vrf === 'string' ? args.vrf : undefined
  if (vrf !== undefined && !VRF_NAME_PATTERN.test(vrf))
    throw new UserError(`${JSON.stringify(vrf)} is not a valid VRF name. Nothing was changed.`)
  const token = typeof args.token === 'string' ? args.token : undefined
  if (token !== undefined && !/^[\w-]{1,128}$/.test(token)) {
    throw new UserError(
      'invalid enrollment token. Nothing was changed. To create one, run on a telemetry server: netq add enrollment-token <name>',
    )
  }
  const { addresses } = validation
  const { fingerprints: fingerprint } = args
  const given = typeof fingerprint === 'string' ? parsePins(addresses, fingerprint) : undefined
  const options = Object.entries({ port, vrf, token, fingerprint }).filter(([, value]) => value !== undefined)
  const words = [...addresses, ...options.flat(), ...(args.yes ? ['yes'] : [])]
  const paths = getNodePaths(context)
  requireRoot(paths, `config add server ${words.join(' ')}`)
  const desired = { servers: addresses, ...(port && { port }), ...(vrf && { vrf }) }
  const hasToken = token !== undefined || existsSync(paths.agentToken)
  const unverified = hasToken && !given && !args.yes ? listUnpinnedServers(paths, addresses) : []
  if (token !== undefined) {
    const route = { port: port ?? 6379, vrf: vrf ?? 'default' }
    const pins = given ?? (await confirmPins(unverified, route, context.io))
    return updateServers(context, desired, { token, pins })
  }
  // Of a cluster that the agent knows, a pinned server publishes the pins of the others.
  const dropsToken = unverified.length === addresses.length
  return updateServers(context, desired, { pins: given, dropsToken })
}

export const deleteAgentServers: CommandHandler = (_args, context) => {
  requireRoot(getNodePaths(context), 'config del server')
  return updateServers(context, {}, { dropsToken: true })
}

interface ServerTrust {
  readonly token?: string
  readonly pins?: ServerPins | undefined
  /** Deletes the stored enrollment token, which was meant for other servers. */
  readonly dropsToken?: boolean
}

async function updateServers(
  context: CommandContext,
  desired: AgentServers,
  { token, pins, dropsToken }: ServerTrust,
): Promise<number> {
  const { io } = context
  const paths = getNodePaths(context)
  let changed: boolean
  // Stage the token first and publish it last, so that a full disk cannot leave a partial change.
  const stagedToken = `${paths.agentToken}.new`
  try {
    if (token !== undefined) replaceFile(stagedToken, `${token}\n`, SECRET_FILE_MODE)
    if (pins) savePins(paths, pins)
    changed = await writeAgentServers(paths, desired)
  } catch (error) {
    rmSync(stagedToken, { force: true })
    return fail(io, formatWriteError(error, paths))
  }
  if (token !== undefined) commitTempFile(stagedToken, paths.agentToken)
  if (dropsToken) rmSync(paths.agentToken, { force: true })
  if (dropsToken && desired.servers)
    await io.out('Removed the enrollment token of the previous servers. To use it again, give `token`.\n')
  if (desired.servers === undefined && !changed)
    await io.out(`${paths.netqConfig} has no server configured. Nothing was changed.\n`)
  const services = createSupervisor(paths)
  // On a node, netqd relays `netq show` to the servers, and reads their addresses only at startup.
  const hasNetqd = (await services.running('netqd')) !== undefined
  const status = hasNetqd
    ? await runWithProgress(io, 'Restarting netqd', () => services.restart('netqd'))
    : EXIT_STATUS.success
  return status | (await reportEffectiveServers(paths, desired, { omitsMatch: hasNetqd, changed }, context))
}

/**
 * Prints the servers that the agent will use. They differ from the desired ones if a drop-in file overrides
 * netq.yml.
 * @param options `omitsMatch`: print nothing if they match, because the NetQ 1.2 HA guide shows only the
 *   netqd restart; `changed`: whether netq.yml was modified
 */
async function reportEffectiveServers(
  paths: InstallPaths,
  desired: AgentServers,
  { omitsMatch, changed }: Readonly<Record<'omitsMatch' | 'changed', boolean>>,
  { io }: CommandContext,
): Promise<number> {
  let agent: AgentConfig
  try {
    agent = (await readNetqConfig(paths)).agent
  } catch (error) {
    const summary = changed ? SAVED_BUT_INVALID : 'netq-agent will reject its configuration'
    return fail(io, `${summary}:\n${formatConfigError(error)}`)
  }
  const isEffective =
    agent.servers.join() === (desired.servers ?? ['127.0.0.1']).join() &&
    agent.port === (desired.port ?? 6379) &&
    agent.vrf === (desired.vrf ?? 'default')
  if (isEffective && omitsMatch) return EXIT_STATUS.success
  const port = agent.port === 6379 ? '' : ` port ${agent.port}`
  const vrf = agent.vrf === 'default' ? '' : ` vrf ${agent.vrf}`
  const servers = agent.servers.join(', ')
  await io.out(`netq-agent will use ${servers}${port}${vrf} after a restart. ${RESTART_HINT}\n`)
  if (agent.vrf !== 'default' && !existsSync(join('/sys/class/net', agent.vrf)))
    await io.err(
      `VRF ${agent.vrf} does not exist on this node. netq-agent and netqd cannot reach any server until it is created.\n`,
    )
  if (isEffective) return EXIT_STATUS.success
  const overrides = listConfigFiles(paths)
    .filter((path) => path !== paths.netqConfig)
    .join(', ')
  return fail(io, `The setting in ${paths.netqConfig} is overridden by ${overrides}. Change it there.`)
}

export const addNodeApiToken: CommandHandler = async (_args, context) => {
  const paths = getNodePaths(context)
  requireRoot(paths, 'config add api-token')
  const token = (await readSecretLine('API token: ')).trim()
  if (!API_TOKEN_PATTERN.test(token))
    throw new UserError(
      'standard input does not hold an API token. Nothing was changed. To create one, run on a telemetry server: netq add api-token <name>',
    )
  writeNodeApiToken(paths, token)
  return succeed(context.io, 'Saved the API token. Queries from this node present it from now on.')
}

export const deleteNodeApiToken: CommandHandler = (_args, context) => {
  const paths = getNodePaths(context)
  requireRoot(paths, 'config del api-token')
  if (!existsSync(paths.nodeApiToken))
    return succeed(context.io, 'This node has no API token. Nothing was changed.')
  rmSync(paths.nodeApiToken)
  return succeed(context.io, "Removed the API token. Queries from this node present the agent's identity.")
}

/** Time for the agent to find the master, and to be granted a login. */
const ROTATION_TIMEOUT_MS = 20_000

export const rotateAgentSecret: CommandHandler = async (_args, context) => {
  const { io } = context
  const paths = getNodePaths(context)
  requireRoot(paths, 'config change agent secret')
  if (!readAgentSecret(paths.agentSecret))
    throw new UserError(
      'this agent has no secret yet. Nothing was changed. To check it: netq config show server',
    )
  // The servers may already have the secret of an unfinished rotation.
  if (!readAgentSecret(paths.agentNextSecret)) writeNewAgentSecret(paths.agentNextSecret)
  const status = await launchAgent(paths, io, 'Restarting', () =>
    createSupervisor(paths).restart('netq-agent'),
  )
  if (status !== EXIT_STATUS.success) return status
  for (
    const deadline = performance.now() + ROTATION_TIMEOUT_MS;
    performance.now() < deadline;
    await delay(100)
  )
    if (!existsSync(paths.agentNextSecret))
      return succeed(io, 'Rotated the agent secret. The servers no longer accept the old one.')
  await io.out(
    'The servers have not accepted the new secret yet, so the old one may still be valid. The agent completes the rotation when it reaches the master. To check it: netq config show server\n',
  )
  return EXIT_STATUS.indeterminate
}

export const controlAgentService: CommandHandler = async (args, context) => {
  const { io } = context
  const paths = getNodePaths(context)
  const services = createSupervisor(paths)
  const name: ServiceName = 'netq-agent'
  const verb = (['start', 'stop', 'restart'] as const).find((word) => args[word] === true)
  if (verb !== undefined) requireRoot(paths, `config ${verb} agent`)
  const running = await services.running(name)
  if (args.restart) return launchAgent(paths, io, 'Restarting', () => services.restart(name))
  if (args.start && running) return succeed(io, `netq-agent is already running (pid ${running.pid}).`)
  if (args.start) return launchAgent(paths, io, 'Starting', () => services.start(name))
  if (args.stop && running) return runWithProgress(io, 'Stopping netq-agent', () => services.stop(name))
  if (args.stop) return succeed(io, 'netq-agent is not running.')
  if (!running) {
    await io.out('netq-agent is not running. To start it, run: netq config start agent\n')
    return EXIT_STATUS.negative
  }
  const { status } = readLocalAgentState(paths, running.pid)
  const since = status ? `: ${status.sentence} (for ${formatAge(Date.now() - status.since)})` : ''
  const warnings = status ? listAgentWarnings({ status }, status.servers, Date.now()) : []
  return succeed(io, [`netq-agent is running (pid ${running.pid})${since}`, ...warnings].join('\n'))
}

/**
 * Starts or restarts the agent, and reports success once it has written its status or has survived
 * STARTUP_WAIT_MS. An invalid configuration is rejected first, so that a running agent keeps running.
 */
async function launchAgent(paths: InstallPaths, io: CommandIo, label: string, action: () => Promise<void>) {
  try {
    await readNetqConfig(paths)
  } catch (error) {
    const advice = 'Nothing was started or stopped. Fix the configuration and try again.'
    return fail(io, `${formatConfigError(error)}\n${advice}`)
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
async function runWithProgress(io: CommandIo, label: string, action: () => Promise<void>): Promise<number> {
  await io.out(`${label}... `)
  try {
    await action()
  } catch (error) {
    await io.out('Failed!\n')
    return fail(io, `netq: ${errorMessage(error)}`)
  }
  return succeed(io, 'Success!')
}
