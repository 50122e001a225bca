import { existsSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { listConfigFiles, type NetqConfig, readNetqConfig, VRF_NAME_PATTERN } from '../../config/netq-yml.ts'
import { type AgentServers, writeAgentServers } from '../../config/netq-yml-edit.ts'
import { validateServers } from '../../config/servers.ts'
import { EXIT, UserError } from '../../model/messages/exit.ts'
import { createSupervisor, type ServiceName } from '../../platform/daemon/supervisor.ts'
import { publishFile, replaceFile } from '../../platform/files.ts'
import { errorMessage } from '../../platform/log.ts'
import type { Paths } from '../../platform/paths.ts'
import type { QueryArguments } from '../../tables/core/table.ts'
import { formatAge } from '../../text/format/duration.ts'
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
import {
  getConnectionStatus,
  listAgentWarnings,
  readLocalAgentState,
  toAgentStateJson,
} from './agent-status.ts'

/** The mode of a file that holds a secret. */
const SECRET_FILE_MODE = 0o600

/** `netq config add server ...` */
export async function addAgentServers(args: QueryArguments, context: CommandContext): Promise<number> {
  const checked = validateServers(String(args.server).split(' '), 'agent')
  if ('problem' in checked) throw new UserError(checked.problem)
  const port = args.port === true ? Number(args['1025-65535']) : undefined
  if (port !== undefined && checked.addresses.length > 1) {
    throw new UserError(
      'the three servers of a cluster are always on port 6379. Nothing was changed. Leave out the port.',
    )
  }
  const vrf = typeof args.vrf === 'string' ? args.vrf : undefined
  if (vrf !== undefined && !VRF_NAME_PATTERN.test(vrf)) {
    throw new UserError(`${JSON.stringify(vrf)} cannot be the name of a VRF. Nothing was changed.`)
  }
  const token = typeof args.token === 'string' ? args.token : undefined
  if (token !== undefined && !/^[\w-]{1,128}$/.test(token)) {
    throw new UserError(
      'that is no enrolment token. Nothing was changed. To make one, on a telemetry server: netq config ts add enrolment-token <name>',
    )
  }
  const words = [
    ...checked.addresses,
    ...(port === undefined ? [] : ['port', port]),
    ...(vrf === undefined ? [] : ['vrf', vrf]),
    ...(token === undefined ? [] : ['token', token]),
  ]
  const wanted = {
    servers: checked.addresses,
    ...(port === undefined ? {} : { port }),
    ...(vrf === undefined ? {} : { vrf }),
  }
  return updateServers(context, `config add server ${words.join(' ')}`, wanted, token)
}

/** `netq config del server` */
export function deleteAgentServers(_args: QueryArguments, context: CommandContext): Promise<number> {
  return updateServers(context, 'config del server', {})
}

async function updateServers(
  context: CommandContext,
  command: string,
  wanted: AgentServers,
  token?: string,
): Promise<number> {
  const { io } = context
  const paths = getNodePaths(context)
  requireRoot(paths, command)
  let changed: boolean
  // All that a full disk prevents comes first: the token takes its place once the servers are written.
  const fresh = `${paths.agentToken}.new`
  try {
    if (token !== undefined) replaceFile(fresh, `${token}\n`, SECRET_FILE_MODE)
    changed = await writeAgentServers(paths, wanted)
  } catch (error) {
    rmSync(fresh, { force: true })
    await io.err(`${formatWriteError(error, paths)}\n`)
    return EXIT.negative
  }
  if (token !== undefined) publishFile(fresh, paths.agentToken)
  if (wanted.servers === undefined) {
    rmSync(paths.agentToken, { force: true })
    if (!changed) await io.out(`${paths.netqConfig} names no server: nothing was changed.\n`)
  }
  const services = createSupervisor(paths)
  // On a node it is netqd that asks the servers for `netq show`, and it reads at its start which.
  const answers = (await services.running('netqd')) !== undefined
  const status = answers
    ? await runWithProgress(io, 'Restarting netqd', () => services.restart('netqd'))
    : EXIT.success
  return status | (await reportEffectiveServers(paths, wanted, { brief: answers, changed }, context))
}

/**
 * What the agent will read, which is not what was written where another file has the last word.
 * @param said `brief`: nothing is said if it is: the restart of netqd is then all that there is to say, as on
 * the page; `changed`: whether anything was written
 */
async function reportEffectiveServers(
  paths: Paths,
  wanted: AgentServers,
  { brief, changed }: Readonly<Record<'brief' | 'changed', boolean>>,
  { io }: CommandContext,
): Promise<number> {
  let agent: NetqConfig['agent']
  try {
    agent = (await readNetqConfig(paths)).agent
  } catch (error) {
    const said = changed ? 'That is written, but netq-agent' : 'netq-agent'
    await io.err(`${said} will refuse its configuration:\n${formatConfigError(error)}\n`)
    return EXIT.negative
  }
  const asWanted =
    agent.servers.join() === (wanted.servers ?? ['127.0.0.1']).join() &&
    agent.port === (wanted.port ?? 6379) &&
    agent.vrf === (wanted.vrf ?? 'default')
  if (asWanted && brief) return EXIT.success
  const port = agent.port === 6379 ? '' : ` port ${agent.port}`
  const vrf = agent.vrf === 'default' ? '' : ` vrf ${agent.vrf}`
  await io.out(
    `netq-agent will use ${agent.servers.join(', ')}${port}${vrf} after: netq config restart agent\n`,
  )
  if (agent.vrf !== 'default' && !existsSync(join('/sys/class/net', agent.vrf)))
    await io.err(
      `This node has no VRF called ${agent.vrf}: netq-agent and netqd reach no server until it has.\n`,
    )
  if (asWanted) return EXIT.success
  const others = listConfigFiles(paths).slice(1).join(', ')
  await io.err(`That is not what ${paths.netqConfig} says: ${others} overrides it. Change it there.\n`)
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
  const view = readLocalAgentState(paths, (await createSupervisor(paths).running('netq-agent'))?.pid)
  const { port, vrf } = agent
  const servers = agent.servers.map((server) => ({ server, port, vrf, ...getConnectionStatus(view, server) }))
  if (args.json) {
    const seconds = (ms: number | undefined) => (ms === undefined ? null : ms / 1000)
    const json = {
      servers: servers.map(({ lastTried, ...row }) => ({ ...row, lastTried: seconds(lastTried) })),
      agent: toAgentStateJson(view),
    }
    await io.out(`${toSafeJson(json, 4)}\n`)
    return EXIT.success
  }
  const now = Date.now()
  const tried = (at: number | undefined) => (at === undefined ? '-' : `${formatAge(now - at)} ago`)
  const rows = servers.map((row) => [row.server, String(row.port), row.vrf, row.status, tried(row.lastTried)])
  const lines = listAgentWarnings(view, agent.servers, now).map((line) => `${line}\n`)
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
    await io.out(`netq-agent is running already (pid ${running.pid}).\n`)
    return EXIT.success
  }
  if (args.stop) {
    if (running) return runWithProgress(io, 'Stopping netq-agent', () => services.stop(name))
    await io.out('netq-agent is not running.\n')
    return EXIT.success
  }
  if (!running) {
    await io.out('netq-agent is not running. To start it: netq config start agent\n')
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
 * Starts the agent, and believes it only once the agent has spoken or has lived for a while. With a
 * configuration that the agent would refuse nothing is done, so that a running one goes on.
 */
async function launchAgent(
  paths: Paths,
  io: CommandContext['io'],
  doing: string,
  action: () => Promise<void>,
): Promise<number> {
  try {
    await readNetqConfig(paths)
  } catch (error) {
    await io.err(
      `${formatConfigError(error)}\nNothing was started or stopped. Correct the configuration first.\n`,
    )
    return EXIT.negative
  }
  return runWithProgress(io, `${doing} netq-agent`, async () => {
    await action()
    const services = createSupervisor(paths)
    for (const end = Date.now() + STARTUP_WAIT_MS; Date.now() < end; ) {
      const running = await services.running('netq-agent')
      if (!running)
        throw new Error(`netq-agent ended at once. Why is at the end of ${paths.logs['netq-agent']}`)
      if (readLocalAgentState(paths, running.pid).status) return
      await new Promise((resolve) => setTimeout(resolve, 20))
    }
  })
}

/**
 * An agent speaks as soon as it has got over all that it checks at its start. One that lives for so long and
 * is silent is believed, too: with 1 s, one that was about to end was a success on a busy machine.
 */
const STARTUP_WAIT_MS = 10_000

/** Says what it does before it does it, and how it went on the same line. */
async function runWithProgress(
  io: CommandContext['io'],
  what: string,
  action: () => Promise<void>,
): Promise<number> {
  await io.out(`${what}... `)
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
