import { existsSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { errorMessage } from '../../platform/log.ts'
import { readBodyText } from '../../platform/net/body.ts'
import type { SocketEndpoint } from '../../tables/core/source.ts'
import { MAX_OUTPUT_BYTES, type SourceResult } from './exec.ts'

/** Loads node:http lazily. It pulls in `fetch` and WebSocket, which cost 8 MB of memory. */
export const loadHttpModule = () => process.getBuiltinModule('node:http')

/**
 * Returns the body of a GET request whatever the status, because errors are JSON too. Never rejects. The
 * output is empty if the daemon is stopped (which may remove its socket) or not installed.
 */
export async function fetchFromSocket(endpoint: SocketEndpoint, signal: AbortSignal): Promise<SourceResult> {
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
