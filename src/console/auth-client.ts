import { callDaemon } from '../platform/net/rpc-client.ts'
import type { InstallPaths } from '../platform/paths.ts'

/** Calls the local cts-auth on its public socket. Errors have messages suitable for the browser. */
export async function callCtsAuth<T>(
  paths: InstallPaths,
  path: string,
  body: object,
  timeoutMs?: number,
): Promise<T> {
  try {
    return await callDaemon<T>(paths.ctsAuthSocket, path, body, timeoutMs)
  } catch (error) {
    // The system error names a socket path, which is of no use to a browser user.
    const { syscall } = ((error as Error).cause ?? error) as NodeJS.ErrnoException
    throw syscall === undefined
      ? error
      : new Error('cts-auth is not running on this server; try another server')
  }
}
