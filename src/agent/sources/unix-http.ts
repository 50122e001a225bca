import { existsSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { errorMessage } from '../../platform/log.ts'
import { readBodyText } from '../../platform/net/body.ts'
import { type SocketEndpoint, socketIn } from '../../tables/core/script.ts'
import { execCommand, MAX_OUTPUT_BYTES, type SourceResult } from './exec.ts'

/**
 * Node's HTTP, once a daemon is there that speaks it. An agent without it is 8 MB smaller: Node loads a
 * browser's `fetch` and WebSocket with it.
 */
export const loadHttpModule = () => process.getBuiltinModule('node:http')

/** Runs a program as `run` does, or asks the daemon that stands in its place. */
export function readCommandOrSocket(
  argv: readonly string[],
  timeoutMs: number,
  signal: AbortSignal,
): Promise<SourceResult> {
  const endpoint = socketIn(argv)
  if (!endpoint) return execCommand(argv, timeoutMs, signal)
  return fetchFromSocket(endpoint, AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)]))
}

/**
 * What a daemon answers to a GET on its socket, whatever the status: what it refuses, it says in JSON, too.
 * Never rejects. Nothing where the daemon is stopped, which may take its socket with it, or not installed.
 * @param signal ends it, as a failure
 */
async function fetchFromSocket(endpoint: SocketEndpoint, signal: AbortSignal): Promise<SourceResult> {
  const { name, path, socket, pidFile } = endpoint
  if (!existsSync(socket) || !existsSync(pidFile)) return { kind: 'output', text: '' }
  try {
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      const headers = { host: name }
      const request = loadHttpModule().request(
        { socketPath: socket, path, headers, signal, agent: false },
        resolve,
      )
      request.on('error', reject)
      request.end()
    })
    const text = await readBodyText(response, MAX_OUTPUT_BYTES)
    if (text !== undefined) return { kind: 'output', text }
    return { kind: 'failed', message: `${name} sent a response larger than ${MAX_OUTPUT_BYTES >> 20} MB` }
  } catch (error) {
    const reason = signal.aborted ? 'the request timed out' : errorMessage(error)
    return { kind: 'failed', message: `cannot query ${name} on ${socket}: ${reason}` }
  }
}
