import { open, readdir } from 'node:fs/promises'
import { connect, type Socket } from 'node:net'
import { join } from 'node:path'
import { errorMessage } from '../../platform/log.ts'
import { findExecutable } from '../../platform/native/spawn.ts'
import { daemonOf, formatNoDaemonLine, formatPathspaceLine, VTYSH_NO_DAEMON } from '../../tables/core/frr.ts'
import { commandEnvironment, execCommand, MAX_OUTPUT_BYTES, type SourceResult } from './exec.ts'
import { readCommandOrSocket } from './unix-http.ts'

/** Where the daemons of FRR have their sockets; those with a pathspace in a folder of its name. */
const FOLDER = '/run/frr'
/** EAGAIN: so many connections wait for it already that the kernel takes no more. */
const HANGS = /TimeoutError|EAGAIN/

/**
 * Runs a program as `run` does; what would be asked of a daemon of FRR by vtysh is asked over the daemon's
 * own socket. That costs 1 ms of a processor, and vtysh 37 (measured: FRR 8.4.4). A daemon that was killed
 * leaves its socket behind, and nobody listens on it: then none runs, which is an answer. One that hangs
 * takes the connection and says nothing. Where this host has no such sockets, vtysh may still lead to
 * daemons: that of SONiC is a script that asks in a container.
 */
export async function readSource(
  argv: readonly string[],
  timeoutMs: number,
  signal: AbortSignal,
  folder = FOLDER,
): Promise<SourceResult> {
  const asked = daemonOf(argv)
  if (!asked) return readCommandOrSocket(argv, timeoutMs, signal)
  try {
    const sockets = await socketsOf(asked.daemon, folder)
    if (!sockets) return await elsewhere(asked, argv, timeoutMs, signal)
    const limits = AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)])
    const answers = await Promise.all(
      sockets.map(async ({ path, pathspace }) => {
        const answer = await askDaemon(path, asked.command, limits)
        return answer === undefined ? '' : `${pathspace ? formatPathspaceLine(pathspace) : ''}${answer}\n`
      }),
    )
    return { kind: 'output', text: answers.join('') || formatNoDaemonLine(asked.daemon) }
  } catch (error) {
    const hangs = HANGS.test((error as Error).name + (error as NodeJS.ErrnoException).code)
    const why = hangs ? `no response within ${timeoutMs / 1000} s` : errorMessage(error)
    return { kind: 'failed', message: `${asked.daemon} failed to run "${asked.command}": ${why}` }
  }
}

/**
 * What daemons answer that are not on this host itself. A way there, such as `docker exec`, starts several
 * processes each time: so an answer does for three readings.
 */
const ELSEWHERE_MS = 40_000
const answered = new Map<string, { readonly at: number; readonly outcome: SourceResult }>()

async function elsewhere(
  { daemon, command }: { readonly daemon: string; readonly command: string },
  argv: readonly string[],
  timeoutMs: number,
  signal: AbortSignal,
): Promise<SourceResult> {
  const nobody: SourceResult = { kind: 'output', text: formatNoDaemonLine(daemon) }
  const vtysh = await scriptCalled('vtysh')
  if (vtysh === undefined) return nobody
  const key = [vtysh, daemon, command].join('\n')
  const last = answered.get(key)
  if (last && performance.now() - last.at < ELSEWHERE_MS) return last.outcome
  const outcome = await execCommand(argv, timeoutMs, signal)
  const isNobody = outcome.kind === 'failed' && VTYSH_NO_DAEMON.test(outcome.message)
  const answer = isNobody ? nobody : outcome
  if (answer.kind === 'output') answered.set(key, { at: performance.now(), outcome: answer })
  else answered.delete(key)
  return answer
}

/**
 * The program of this name, if it is a script. FRR's own vtysh is none, and finds no more daemons than this.
 */
async function scriptCalled(name: string): Promise<string | undefined> {
  const path = findExecutable(name, commandEnvironment())
  const file = path === undefined ? undefined : await open(path).catch(() => undefined)
  if (!file) return undefined
  const { buffer, bytesRead } = await file.read(Buffer.alloc(2), 0, 2).finally(() => file.close())
  return buffer.toString('latin1', 0, bytesRead) === '#!' ? path : undefined
}

interface Place {
  readonly path: string
  readonly pathspace?: string
}

/**
 * The sockets of the daemons of this name: `ospfd.vty`, or `ospfd-1.vty` where it runs several times.
 * Undefined: there is no folder of FRR's. Rejects if it may not be looked into.
 */
async function socketsOf(daemon: string, folder: string): Promise<Place[] | undefined> {
  const entries = await readdir(folder, { withFileTypes: true }).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return undefined
    throw error
  })
  if (!entries) return undefined
  const isOurs = (name: string) => name.startsWith(daemon) && /^(-\d+)?\.vty$/.test(name.slice(daemon.length))
  const own = entries.filter(({ name }) => isOurs(name)).map(({ name }) => ({ path: join(folder, name) }))
  const spaces = entries.filter((entry) => entry.isDirectory()).map(({ name }) => name)
  const others = await Promise.all(
    spaces.map(async (pathspace) =>
      (await readdir(join(folder, pathspace)))
        .filter(isOurs)
        .map((name) => ({ path: join(folder, pathspace, name), pathspace })),
    ),
  )
  return [...own, ...others.flat()]
}

/**
 * What a daemon answers to one command; undefined: nobody listens. Rejects if it breaks off, or when `signal`
 * is aborted. It speaks as vtysh does: a command ends with a NUL, its answer with three and the result. Some
 * commands that only show are known after `enable` alone (bfdd's).
 */
async function askDaemon(path: string, command: string, signal: AbortSignal): Promise<string | undefined> {
  const socket = connect(path)
  const abort = () => socket.destroy(signal.reason as Error)
  // Whatever goes wrong after the answer is of no interest.
  socket.on('error', () => {})
  if (signal.aborted) abort()
  signal.addEventListener('abort', abort)
  try {
    await said(socket, 'enable')
    return await said(socket, command)
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (code === 'ECONNREFUSED' || code === 'ENOENT') return undefined
    throw error
  } finally {
    signal.removeEventListener('abort', abort)
    socket.destroy()
  }
}

function said(socket: Socket, command: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = []
    let bytes = 0
    let last = Buffer.alloc(0)
    const take = (chunk: Buffer) => {
      chunks.push(chunk)
      bytes += chunk.length
      last = Buffer.concat([last, chunk.subarray(-4)]).subarray(-4)
      if (bytes > MAX_OUTPUT_BYTES) end(new Error(`the response exceeds ${MAX_OUTPUT_BYTES >> 20} MB`))
      else if (last.length === 4 && last.readUIntBE(0, 3) === 0) end()
    }
    const close = () => end(new Error('the connection closed before the response was complete'))
    const end = (error?: Error) => {
      socket.off('data', take).off('error', end).off('close', close)
      if (error) reject(error)
      else resolve(Buffer.concat(chunks).subarray(0, -4).toString())
    }
    socket.on('data', take).on('error', end).on('close', close)
    socket.write(`${command}\0`)
  })
}
