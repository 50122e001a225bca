import { once } from 'node:events'
import { accessSync, constants, existsSync, rmSync, writeFileSync } from 'node:fs'
import type { Server, Socket } from 'node:net'
import { join } from 'node:path'
import { toPrintable } from '../../text/format/table.ts'
import { BUNDLE_DIR } from '../install-location.ts'
import { errorMessage } from '../log.ts'
import { type ExecCalls, loadExecCalls } from '../native/exec.ts'
import { loadPeerCredentialsReader } from '../native/ffi.ts'
import type { DaemonDeps } from './daemon.ts'

const PERL = '/usr/bin/perl'
const STANDBY_PROGRAM = join(BUNDLE_DIR, 'netq-standby.pl')
/** Longer than a minute, so that a script that queries once a minute does not cause a start each time. */
const DEFAULT_IDLE_MS = 120_000
/** A daemon that no client has used since its start waits only this long, in which it caches its code. */
const UNUSED_IDLE_MS = 20_000

/** Reads NETQ_IDLE_SECONDS, where 0 means never. Throws if it is invalid. */
function readIdleTimeoutMs({ NETQ_IDLE_SECONDS: text }: NodeJS.ProcessEnv): number {
  if (!text) return DEFAULT_IDLE_MS
  if (!/^\d+(\.\d+)?$/.test(text))
    throw new Error(
      `NETQ_IDLE_SECONDS must be a number of seconds, or 0 to stay in memory: ${toPrintable(text)}`,
    )
  return 1000 * Number(text) || Number.POSITIVE_INFINITY
}

/** Parses `<name>=<descriptor>,...`. */
function parseDescriptors(text = ''): Map<string, number> {
  const entries = text.split(',').filter((entry) => entry !== '')
  return new Map(
    entries.map((entry) => {
      const [name = '', fd] = entry.split('=')
      return [name, Number(fd)]
    }),
  )
}

/** The name of the listener at `socketPath`. */
const UNIX_LISTENER = 'unix'

/** The dependencies of a daemon that can go on standby. */
export interface StandbyDaemonDeps extends DaemonDeps {
  /** The environment, if the daemon has the process to itself. Without it, it never goes on standby. */
  readonly env?: NodeJS.ProcessEnv
}

interface StandbyOptions extends Pick<StandbyDaemonDeps, 'log' | 'shutdownHooks' | 'env'> {
  /** The daemon's unix socket, if it has one. */
  readonly socketPath?: string
  /** This file exists during the standby. */
  readonly idleMarker?: string
  /** The daemon stays in memory while this file exists, and resumes when it appears. */
  readonly residentFile?: string
}

/**
 * Frees the memory of an idle daemon: it replaces the process's program with netq-standby.pl, which executes
 * the daemon again when a client connects. The pid and the listening sockets stay, so the supervisor sees one
 * running service, and a client that connects at any moment waits in a socket's backlog.
 */
export class Standby {
  /** What the previous run passed to `enterIfIdle`. */
  readonly savedState: string | undefined
  private readonly options: StandbyOptions
  private readonly env: NodeJS.ProcessEnv
  /** The listening sockets of the previous run, and of this one, by name. */
  private readonly inheritedFds: ReadonlyMap<string, number>
  private readonly fds = new Map<string, number>()
  private timeoutMs: number
  private calls: ExecCalls | undefined
  private openConnections = 0
  private idleAt = 0

  /** Removes the variables that the previous run has passed from the environment. */
  constructor(options: StandbyOptions) {
    const { env = { NETQ_IDLE_SECONDS: '0' } } = options
    this.options = options
    this.env = env
    this.timeoutMs = readIdleTimeoutMs(env)
    this.inheritedFds = parseDescriptors(env.NETQ_STANDBY_FD)
    this.savedState = env.NETQ_STANDBY_STATE
    for (const name of ['NETQ_STANDBY_FD', 'NETQ_STANDBY_STATE']) delete env[name]
    const isFirstWait = !this.hasResumed && this.timeoutMs === DEFAULT_IDLE_MS
    this.idleAt = performance.now() + (isFirstWait ? UNUSED_IDLE_MS : this.timeoutMs)
  }

  get hasResumed(): boolean {
    return this.inheritedFds.size > 0
  }

  /**
   * Listens on the socket that had this name in the previous run, or else on a new one.
   * @param bind makes the server listen on a new socket
   */
  async listen(server: Server, bind: () => Promise<void>, name = UNIX_LISTENER): Promise<void> {
    const { socketPath, idleMarker, shutdownHooks } = this.options
    const [calls, peerOf] = await Promise.all([loadExecCalls(), loadPeerCredentialsReader()])
    this.calls = calls
    server.on('connection', (socket: Socket) => {
      // The daemon's check of itself is no use.
      if (name === UNIX_LISTENER && peerOf(socket)?.pid === process.pid) return
      this.openConnections++
      socket.once('close', () => {
        this.openConnections--
        this.postpone()
      })
    })
    const fd = this.inheritedFds.get(name)
    if (fd === undefined) await bind()
    else {
      calls.closeOnExec(fd)
      // Node removes only a socket that it has bound.
      if (socketPath) shutdownHooks.add('socket file', () => rmSync(socketPath, { force: true }))
      await once(server.listen({ fd }), 'listening')
    }
    if (idleMarker) rmSync(idleMarker, { force: true })
    this.fds.set(name, (server as unknown as { _handle: { fd: number } })._handle.fd)
  }

  /** Counts as a use of the daemon. */
  postpone(): void {
    this.idleAt = performance.now() + this.timeoutMs
  }

  /**
   * Does not return if the daemon is idle, and runs no shutdown hooks. It is synchronous, so that no
   * connection is accepted between the decision and the exec.
   * @param state becomes `savedState` of the next run
   * @returns the least time in ms until the daemon can be idle
   */
  enterIfIdle(state?: string): number {
    const { calls, fds, timeoutMs } = this
    const { log, socketPath = '', idleMarker = '', residentFile = '' } = this.options
    if (!calls || fds.size === 0 || existsSync(residentFile)) return Number.POSITIVE_INFINITY
    if (this.openConnections > 0) return timeoutMs
    const remainingMs = this.idleAt - performance.now()
    if (remainingMs > 0) return remainingMs
    const daemon = [process.execPath, ...process.execArgv, ...process.argv.slice(1)]
    const descriptors = [...fds].map(([name, fd]) => `${name}=${fd}`).join()
    // PERL_BADLANG silences Perl's warning about a locale that is not installed.
    const nextEnv = {
      ...this.env,
      NETQ_STANDBY_FD: descriptors,
      NETQ_STANDBY_STATE: state,
      PERL_BADLANG: '0',
    }
    try {
      accessSync(STANDBY_PROGRAM, constants.R_OK)
      if (idleMarker) writeFileSync(idleMarker, '')
      log.info('idle; releasing memory until the next request')
      const args = [[...fds.values()].join(), socketPath, idleMarker, residentFile]
      return calls.exec([PERL, STANDBY_PROGRAM, ...args, ...daemon], nextEnv, [...fds.values()])
    } catch (error) {
      if (idleMarker) rmSync(idleMarker, { force: true })
      log.warning(`staying in memory: ${errorMessage(error)}`)
      this.timeoutMs = Number.POSITIVE_INFINITY
      this.postpone()
      return this.timeoutMs
    }
  }
}
