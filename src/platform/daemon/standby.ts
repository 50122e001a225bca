import { accessSync, constants, existsSync, rmSync, writeFileSync } from 'node:fs'
import type { Server, Socket } from 'node:net'
import { join } from 'node:path'
import { toPrintable } from '../../text/format/table.ts'
import { BUNDLE_DIR } from '../install-location.ts'
import { errorMessage } from '../log.ts'
import { type ExecCalls, loadExecCalls } from '../native/exec.ts'
import { loadPeerCredentialsReader } from '../native/ffi.ts'
import { listenOnPublicSocket } from '../net/unix-listen.ts'
import type { DaemonDeps } from './daemon.ts'

const PERL = '/usr/bin/perl'
const STANDBY_PROGRAM = join(BUNDLE_DIR, 'netq-standby.pl')
/** Longer than a minute, so that a script that queries once a minute does not cause a start each time. */
const DEFAULT_IDLE_MS = 120_000

/** Reads NETQ_IDLE_SECONDS, where 0 means never. Throws if it is invalid. */
function readIdleTimeoutMs({ NETQ_IDLE_SECONDS: text }: NodeJS.ProcessEnv): number {
  if (!text) return DEFAULT_IDLE_MS
  if (!/^\d+(\.\d+)?$/.test(text))
    throw new Error(
      `NETQ_IDLE_SECONDS must be a number of seconds, or 0 to stay in memory: ${toPrintable(text)}`,
    )
  return 1000 * Number(text) || Number.POSITIVE_INFINITY
}

interface StandbyOptions extends Pick<DaemonDeps, 'log' | 'shutdownHooks'> {
  readonly socketPath: string
  /** This file tells clients to allow for the daemon's start. */
  readonly idleMarker: string
  /** The daemon stays in memory while this file exists, and resumes when it appears. */
  readonly residentFile: string
  /** The process's environment. The variables that the previous run passed in it are removed. */
  readonly env: NodeJS.ProcessEnv
}

/**
 * Frees the memory of an idle daemon: it replaces the process's program with netq-standby.pl, which executes
 * the daemon again when a client connects. The pid and the listening socket stay, so the supervisor sees one
 * running service, and a client that connects at any moment waits in the socket's backlog.
 */
export class Standby {
  /** What the previous run passed to `enterIfIdle`. */
  readonly savedState: string | undefined
  private readonly options: StandbyOptions
  private readonly inheritedFd: number | undefined
  private timeoutMs: number
  private listener: { readonly fd: number; readonly calls: ExecCalls } | undefined
  private openConnections = 0
  private lastUsedAt = 0

  constructor(options: StandbyOptions) {
    const { env } = options
    this.options = options
    this.timeoutMs = readIdleTimeoutMs(env)
    this.inheritedFd = env.NETQ_STANDBY_FD ? Number(env.NETQ_STANDBY_FD) : undefined
    this.savedState = env.NETQ_STANDBY_STATE
    for (const name of ['NETQ_STANDBY_FD', 'NETQ_STANDBY_STATE']) delete env[name]
  }

  get hasResumed(): boolean {
    return this.inheritedFd !== undefined
  }

  /** Listens on the socket of the previous run, or else on a new one that is open to all users. */
  async listen(server: Server): Promise<void> {
    const { socketPath, idleMarker, shutdownHooks } = this.options
    const [calls, peerOf] = await Promise.all([loadExecCalls(), loadPeerCredentialsReader()])
    server.on('connection', (socket: Socket) => {
      // The daemon's check of itself is no use.
      if (peerOf(socket)?.pid === process.pid) return
      this.openConnections++
      socket.once('close', () => {
        this.openConnections--
        this.lastUsedAt = performance.now()
      })
    })
    const inherited = this.inheritedFd === undefined ? undefined : { fd: this.inheritedFd }
    if (inherited) {
      calls.closeOnExec(inherited.fd)
      // Node removes only a socket that it has bound.
      shutdownHooks.add('socket file', () => rmSync(socketPath, { force: true }))
    }
    await listenOnPublicSocket(server, socketPath, inherited)
    rmSync(idleMarker, { force: true })
    this.listener = { fd: (server as unknown as { _handle: { fd: number } })._handle.fd, calls }
    this.lastUsedAt = performance.now()
  }

  /**
   * Does not return if the daemon is idle, and runs no shutdown hooks. It is synchronous, so that no
   * connection is accepted between the decision and the exec.
   * @param state becomes `savedState` of the next run
   * @returns the least time in ms until the daemon can be idle
   */
  enterIfIdle(state: string | undefined): number {
    const { listener, timeoutMs } = this
    const { log, socketPath, idleMarker, residentFile, env } = this.options
    if (!listener || existsSync(residentFile)) return Number.POSITIVE_INFINITY
    if (this.openConnections > 0) return timeoutMs
    const remainingMs = this.lastUsedAt + timeoutMs - performance.now()
    if (remainingMs > 0) return remainingMs
    const { fd, calls } = listener
    const daemon = [process.execPath, ...process.execArgv, ...process.argv.slice(1)]
    // PERL_BADLANG silences Perl's warning about a locale that is not installed.
    const nextEnv = { ...env, NETQ_STANDBY_FD: String(fd), NETQ_STANDBY_STATE: state, PERL_BADLANG: '0' }
    try {
      accessSync(STANDBY_PROGRAM, constants.R_OK)
      writeFileSync(idleMarker, '')
      log.info(`idle for ${timeoutMs / 1000} s; releasing memory until the next query`)
      const files = [socketPath, idleMarker, residentFile]
      return calls.exec([PERL, STANDBY_PROGRAM, String(fd), ...files, ...daemon], nextEnv, fd)
    } catch (error) {
      rmSync(idleMarker, { force: true })
      log.warning(`staying in memory: ${errorMessage(error)}`)
      this.timeoutMs = Number.POSITIVE_INFINITY
      return this.timeoutMs
    }
  }
}
