import { callDaemon } from '../platform/net/rpc-client.ts'
import type { Paths } from '../platform/paths.ts'

/**
 * What this server's cts-auth answers, by its socket for everybody. Rejects with a sentence.
 * @param timeoutMs how long it may take
 */
export async function callCtsAuth<T>(
  paths: Paths,
  path: string,
  body: object,
  timeoutMs?: number,
): Promise<T> {
  try {
    return await callDaemon<T>(paths.ctsAuthSocket, path, body, timeoutMs)
  } catch (error) {
    // The system's own words name a file, which helps nobody in a browser.
    const { syscall } = ((error as Error).cause ?? error) as NodeJS.ErrnoException
    throw syscall === undefined
      ? error
      : new Error('cts-auth is not running on this server; try another server')
  }
}
