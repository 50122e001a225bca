import { CLIENT_ADDRESS_HEADER } from '../contracts/protocol/login.ts'
import { callDaemon } from '../platform/net/rpc-client.ts'
import type { InstallPaths } from '../platform/paths.ts'

interface CtsAuthCallOptions {
  /** The browser's address, if the call is made for one user. */
  readonly address?: string
  readonly timeoutMs?: number
}

/** Calls the local cts-auth on its public socket. Errors have messages suitable for the browser. */
export async function callCtsAuth<T>(
  paths: InstallPaths,
  path: string,
  body: object,
  { address, timeoutMs }: CtsAuthCallOptions = {},
): Promise<T> {
  const headers = address === undefined ? {} : { [CLIENT_ADDRESS_HEADER]: address }
  try {
    return await callDaemon<T>(paths.ctsAuthSocket, path, body, timeoutMs, { headers })
  } catch (error) {
    // The system error names a socket path, which is of no use to a browser user.
    const { syscall } = ((error as Error).cause ?? error) as NodeJS.ErrnoException
    throw syscall === undefined
      ? error
      : new Error('cts-auth is not running on this server; try another server')
  }
}
