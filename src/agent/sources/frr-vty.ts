import { open, readdir } from 'node:fs/promises'
import { connect, type Socket } from 'node:net'
import { basename, join } from 'node:path'
import { errorMessage } from '../../platform/log.ts'
import { findExecutable } from '../../platform/native/spawn.ts'
import { ALL_FRR_DAEMONS, type FrrVtySource, toVtyshCommand } from '../../tables/core/source-definitions.ts'
import {
  formatDaemonNotRunningLine,
  formatFrrDaemonHeader,
  formatFrrPathspaceHeader,
  VTYSH_NO_DAEMON_PATTERN,
} from '../../tables/linux/core/frr.ts'
import { commandEnvironment, execCommand, MAX_OUTPUT_BYTES, type SourceReadResult } from './exec.ts'

/** Holds the vty sockets of the FRR daemons. Each pathspace has a subdirectory. */
export const FRR_RUN_DIR = '/run/frr'
/** EAGAIN means that the daemon's listen backlog is full. */
const HUNG_DAEMON_ERRORS = /TimeoutError|EAGAIN/

/**
 * Sends an FRR command directly to the daemon's vty socket, which costs 1 ms of CPU time instead of 37 ms for
 * vtysh (FRR 8.4.4). A stale socket means that the daemon is not running, which is a valid result; a hung
 * daemon accepts the connection but does not respond. Without local sockets, vtysh may still reach the
 * daemons: on SONiC it is a script that runs in a container.
 */
export async function readVtySource(
  source: FrrVtySource,
  timeoutMs: number,
  signal: AbortSignal,
  runDir = FRR_RUN_DIR,
): Promise<SourceReadResult> {
  try {
    const sockets = await findVtySockets(source.daemon, runDir)
    if (!sockets) return await readViaVtysh(source, timeoutMs, signal)
    const deadline = AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)])
    const responses = await Promise.all(
      sockets.map(async ({ path, pathspace }) => {
        const response = await queryDaemon(path, source.command, deadline)
        if (response === undefined) return ''
        if (source.daemon === ALL_FRR_DAEMONS)
          return `${formatFrrDaemonHeader(join(pathspace, basename(path, '.vty')))}${response}\n`
        return `${pathspace ? formatFrrPathspaceHeader(pathspace) : ''}${response}\n`
      }),
    )
    return { kind: 'output', text: responses.join('') || formatDaemonNotRunningLine(source.daemon) }
  } catch (error) {
    const isHung = HUNG_DAEMON_ERRORS.test((error as Error).name + (error as NodeJS.ErrnoException).code)
    const reason = isHung ? `no response within ${timeoutMs / 1000} s` : errorMessage(error)
    const daemon = source.daemon === ALL_FRR_DAEMONS ? 'an FRR daemon' : source.daemon
    return { kind: 'failed', message: `${daemon} failed to run "${source.command}": ${reason}` }
  }
}

/** A wrapper such as `docker exec` starts several processes per call, so a result is cached for 3 polls. */
const VTYSH_CACHE_MS = 40_000
const vtyshCache = new Map<string, { readonly at: number; readonly result: SourceReadResult }>()

async function readViaVtysh(
  source: FrrVtySource,
  timeoutMs: number,
  signal: AbortSignal,
): Promise<SourceReadResult> {
  const { daemon, command } = source
  const noDaemonResult: SourceReadResult = { kind: 'output', text: formatDaemonNotRunningLine(daemon) }
  const vtysh = await findScript('vtysh')
  if (vtysh === undefined) return noDaemonResult
  const key = [vtysh, daemon, command].join('\n')
  const cached = vtyshCache.get(key)
  if (cached && performance.now() - cached.at < VTYSH_CACHE_MS) return cached.result
  const result = await execCommand(toVtyshCommand(source), timeoutMs, signal)
  const isDaemonMissing = result.kind === 'failed' && VTYSH_NO_DAEMON_PATTERN.test(result.message)
  const response = isDaemonMissing ? noDaemonResult : result
  if (response.kind === 'output') vtyshCache.set(key, { at: performance.now(), result: response })
  else vtyshCache.delete(key)
  return response
}

/** Ignores binaries, because FRR's own vtysh would find no further daemons. */
async function findScript(name: string): Promise<string | undefined> {
  const path = findExecutable(name, commandEnvironment())
  const file = path === undefined ? undefined : await open(path).catch(() => undefined)
  if (!file) return undefined
  const { buffer, bytesRead } = await file.read(Buffer.alloc(2), 0, 2).finally(() => file.close())
  return buffer.toString('latin1', 0, bytesRead) === '#!' ? path : undefined
}

interface VtySocket {
  readonly path: string
  /** '' for the default instance. */
  readonly pathspace: string
}

/**
 * Finds a daemon's sockets: `ospfd.vty`, or `ospfd-1.vty` for multiple instances. Returns undefined if FRR's
 * run directory does not exist, and rejects if it cannot be read.
 */
export async function findVtySockets(daemon: string, runDir: string): Promise<VtySocket[] | undefined> {
  const entries = await readdir(runDir, { withFileTypes: true }).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return undefined
    throw error
  })
  if (!entries) return undefined
  const isDaemonSocket = (name: string) =>
    daemon === ALL_FRR_DAEMONS
      ? name.endsWith('.vty')
      : name.startsWith(daemon) && /^(-\d+)?\.vty$/.test(name.slice(daemon.length))
  const toSockets = (names: readonly string[], pathspace = ''): VtySocket[] =>
    names.filter(isDaemonSocket).map((name) => ({ path: join(runDir, pathspace, name), pathspace }))
  const sockets = toSockets(entries.map(({ name }) => name))
  for (const { name } of entries.filter((entry) => entry.isDirectory()))
    sockets.push(...toSockets(await readdir(join(runDir, name)), name))
  return sockets
}

/**
 * Sends one command in the vtysh protocol: a request ends with a NUL, a response with three NULs and a status
 * byte. `enable` comes first because some show commands (bfdd) need it. Returns undefined if nothing listens.
 * Rejects if the connection closes early or `signal` is aborted.
 */
async function queryDaemon(path: string, command: string, signal: AbortSignal): Promise<string | undefined> {
  const socket = connect(path)
  const abort = () => socket.destroy(signal.reason as Error)
  // Ignore errors that occur after the response.
  socket.on('error', () => {})
  if (signal.aborted) abort()
  signal.addEventListener('abort', abort)
  try {
    await sendCommand(socket, 'enable')
    return await sendCommand(socket, command)
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (code === 'ECONNREFUSED' || code === 'ENOENT') return undefined
    throw error
  } finally {
    signal.removeEventListener('abort', abort)
    socket.destroy()
  }
}

export function sendCommand(socket: Socket, command: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = []
    let bytes = 0
    let tail = Buffer.alloc(0)
    const onData = (chunk: Buffer) => {
      chunks.push(chunk)
      bytes += chunk.length
      tail = Buffer.concat([tail, chunk.subarray(-4)]).subarray(-4)
      if (bytes > MAX_OUTPUT_BYTES) finish(new Error(`the response exceeds ${MAX_OUTPUT_BYTES >> 20} MB`))
      else if (tail.length === 4 && tail.readUIntBE(0, 3) === 0) finish()
    }
    const onClose = () => finish(new Error('the connection closed before the response was complete'))
    const finish = (error?: Error) => {
      socket.off('data', onData).off('error', finish).off('close', onClose)
      if (error) reject(error)
      else resolve(Buffer.concat(chunks).subarray(0, -4).toString())
    }
    socket.on('data', onData).on('error', finish).on('close', onClose)
    socket.write(`${command}\0`)
  })
}
