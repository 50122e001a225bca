import { once } from 'node:events'
import { basename, join } from 'node:path'
import { errorMessage } from '../../base/platform/log.ts'
import { loadPeerCredentialsReader } from '../../base/platform/native/ffi.ts'
import { compareStrings } from '../../base/text/format/natural-sort.ts'
import { formatBirdHeader } from '../../collect/linux/core/bird.ts'
import type { BirdSource } from '../../tables/core/source-definitions.ts'
import type { SourceReadResult } from './exec.ts'
import { createSetPerNode, LOCAL_NODE, type NodeAccess } from './node-access.ts'

/** Where Debian's and Red Hat's packages, Calico and a build from source put their control sockets. */
export const BIRD_RUN_DIRS = ['/run/bird', '/run/calico', '/usr/local/var/run']
/** Enough for 10,000 BGP sessions. */
const MAX_RESPONSE_BYTES = 16 << 20
/** Every other line of a reply starts with a space, or has a hyphen after its code. */
const LAST_LINE_PATTERN = /^\d{4} /

/** The control sockets on which a BIRD has answered since the agent started. */
const getAnsweredPaths = createSetPerNode()
let peerReader: ReturnType<typeof loadPeerCredentialsReader> | undefined

/**
 * Sends the commands to every BIRD on the node, through its control socket. The output is empty if none runs,
 * and no process is started. BIRD removes its socket when it is stopped, so one that remains is from a crash.
 */
export async function readBirdSource(
  source: BirdSource,
  timeoutMs: number,
  signal: AbortSignal,
  runDirs = BIRD_RUN_DIRS,
  node: NodeAccess = LOCAL_NODE,
): Promise<SourceReadResult> {
  const answeredPaths = getAnsweredPaths(node)
  let text = ''
  let socketPath = ''
  let gap: string | undefined
  const pids = new Set<number>()
  try {
    for (socketPath of (await Promise.all(runDirs.map((dir) => listControlSockets(node, dir)))).flat()) {
      const deadline = AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)])
      const response = await queryBird(node, socketPath, source, pids, deadline)
      if (response) text += formatBirdHeader(basename(socketPath, '.ctl')) + response
      if (response !== undefined) answeredPaths.add(socketPath)
      else if (answeredPaths.has(socketPath)) gap = `BIRD has crashed; start it, or remove ${socketPath}`
    }
    return { kind: 'output', text, ...(gap && { gap }) }
  } catch (error) {
    const isHung = (error as Error).name === 'AbortError'
    const reason = isHung ? `no response within ${timeoutMs / 1000} s` : errorMessage(error)
    return { kind: 'failed', message: `cannot query BIRD${socketPath && ` on ${socketPath}`}: ${reason}` }
  }
}

async function listControlSockets(node: NodeAccess, dir: string): Promise<string[]> {
  const entries = await node.listDirectory(dir).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT' || error.code === 'ENOTDIR') return []
    throw error
  })
  const isBird = (name: string) =>
    name.endsWith('.ctl') && (basename(dir) === 'bird' || name.startsWith('bird'))
  // The first socket of a daemon names it, so `bird.ctl` precedes `bird-readonly.ctl`.
  return entries
    .map(({ name }) => name)
    .filter(isBird)
    .sort((a, b) => a.length - b.length || compareStrings(a, b))
    .map((name) => join(dir, name))
}

/**
 * Returns the replies without their codes; undefined if the socket refuses the connection.
 * @param pids the daemons that were read. One can have several sockets, and the others return nothing.
 */
async function queryBird(
  node: NodeAccess,
  path: string,
  source: BirdSource,
  pids: Set<number>,
  signal: AbortSignal,
) {
  peerReader ??= loadPeerCredentialsReader()
  const readPeer = await peerReader
  // `restrict` makes the connection read-only. BIRD speaks first, so each reply is answered with a command.
  const pending = ['restrict', ...source.commands]
  let { listFollowUps } = source
  const socket = node.connect(path, signal).setEncoding('utf8')
  let text = ''
  let rest = ''
  try {
    await once(socket, 'connect')
    // The PID is 0 for a daemon outside the agent's PID namespace.
    const pid = readPeer(socket)?.pid
    if (pid && pids.has(pid)) return ''
    if (pid) pids.add(pid)
    for await (const chunk of socket) {
      if (socket.bytesRead > MAX_RESPONSE_BYTES)
        throw new Error(`the response exceeds ${MAX_RESPONSE_BYTES >> 20} MB`)
      const lines = (rest + chunk).split('\n')
      rest = lines.pop()!
      for (const line of lines) {
        text += `${line.replace(/^(\d{4}[ -]| )/, '')}\n`
        if (!LAST_LINE_PATTERN.test(line)) continue
        if (pending.length === 0 && listFollowUps) {
          pending.push(...listFollowUps(text))
          listFollowUps = undefined
        }
        if (pending.length === 0) return text
        socket.write(`${pending.shift()}\n`)
      }
    }
    throw new Error('the connection closed before the response was complete')
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (code === 'ECONNREFUSED') return undefined
    if (code === 'ENOENT') return ''
    throw error
  } finally {
    socket.destroy()
  }
}
