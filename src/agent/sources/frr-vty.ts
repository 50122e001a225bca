import type { Dirent } from 'node:fs'
import type { Socket } from 'node:net'
import { basename, join } from 'node:path'
import { errorMessage } from '../../base/platform/log.ts'
import {
  formatDaemonNotRunningLine,
  formatFrrDaemonHeader,
  formatFrrPathspaceHeader,
} from '../../collect/linux/core/frr.ts'
import { ALL_FRR_DAEMONS, type FrrVtySource } from '../../tables/core/source-definitions.ts'
import { MAX_OUTPUT_BYTES, type SourceReadResult } from './exec.ts'
import { LOCAL_NODE, type NodeAccess } from './node-access.ts'
import { readViaVtysh } from './vtysh-wrapper.ts'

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
  node: NodeAccess = LOCAL_NODE,
): Promise<SourceReadResult> {
  try {
    const sockets = await findVtySockets(source.daemon, runDir, node)
    // This machine's vtysh would not reach another node.
    if (!sockets && !source.isLocalOnly && node === LOCAL_NODE)
      return await readViaVtysh(source, timeoutMs, signal)
    const deadline = AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)])
    const responses = await Promise.all(
      (sockets ?? []).map(async ({ path, pathspace }) => {
        const response = await queryDaemon(node, path, source.command, deadline)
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

interface VtySocket {
  readonly path: string
  /** '' for the default instance. */
  readonly pathspace: string
}

/**
 * Finds a daemon's sockets: `ospfd.vty`, or `ospfd-1.vty` for multiple instances. Returns undefined if FRR's
 * run directory does not exist, and rejects if it cannot be read.
 */
export async function findVtySockets(
  daemon: string,
  runDir: string,
  node: NodeAccess,
): Promise<VtySocket[] | undefined> {
  const entries = await node.listDirectory(runDir).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return undefined
    throw error
  })
  if (!entries) return undefined
  const isDaemonSocket = (name: string) =>
    daemon === ALL_FRR_DAEMONS
      ? name.endsWith('.vty')
      : name.startsWith(daemon) && /^(-\d+)?\.vty$/.test(name.slice(daemon.length))
  const toSockets = (files: readonly Dirent[], pathspace = ''): VtySocket[] =>
    files
      .filter(({ name }) => isDaemonSocket(name))
      .map(({ name }) => ({ path: join(runDir, pathspace, name), pathspace }))
  const sockets = toSockets(entries)
  for (const { name } of entries.filter((entry) => entry.isDirectory()))
    sockets.push(...toSockets(await node.listDirectory(join(runDir, name)), name))
  return sockets
}

/**
 * Sends one command in the vtysh protocol: a request ends with a NUL, a response with three NULs and a status
 * byte. `enable` comes first because some show commands (bfdd) need it. Returns undefined if nothing listens.
 * Rejects if the connection closes early or `signal` is aborted.
 */
async function queryDaemon(
  node: NodeAccess,
  path: string,
  command: string,
  signal: AbortSignal,
): Promise<string | undefined> {
  const socket = node.connect(path)
  const abort = () => socket.destroy(signal.reason as Error)
  // Ignore errors that occur after the response.
  socket.on('error', () => {})
  if (signal.aborted) abort()
  signal.addEventListener('abort', abort)
  try {
    await sendCommand(socket, 'enable', node)
    return await sendCommand(socket, command, node)
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (code === 'ECONNREFUSED' || code === 'ENOENT') return undefined
    throw error
  } finally {
    signal.removeEventListener('abort', abort)
    socket.destroy()
  }
}

export function sendCommand(socket: Socket, command: string, node: NodeAccess): Promise<string> {
  const { maxResponseBytes = MAX_OUTPUT_BYTES } = node
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = []
    let bytes = 0
    let tail = Buffer.alloc(0)
    const onData = (chunk: Buffer) => {
      chunks.push(chunk)
      bytes += chunk.length
      tail = Buffer.concat([tail, chunk.subarray(-4)]).subarray(-4)
      if (bytes > maxResponseBytes) finish(new Error(`the response exceeds ${maxResponseBytes >> 20} MB`))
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
