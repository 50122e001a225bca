import { readBodyText } from '../base/platform/net/body.ts'
import type { InstallPaths } from '../base/platform/paths.ts'
import { callRoute } from '../http/client/call-route.ts'
import { sendToUnixSocket } from '../http/client/unix-socket.ts'
import type { HttpReply } from '../http/reply.ts'
import { CLIENT_ADDRESS_HEADER } from '../protocol/access/login.ts'
import type { AdminRoute } from '../protocol/core/route.ts'
import { CONFIGURATION_TIMEOUT_MS, MAX_CONFIGURATION_BYTES } from '../settings/framework/configuration.ts'

interface CtsAuthCallOptions {
  /** The browser's address, if the call is made for one user. */
  readonly address?: string
  readonly timeoutMs?: number
}

/** Calls the local cts-auth on its public socket. Errors have messages suitable for the browser. */
export async function callCtsAuth<T>(
  paths: InstallPaths,
  route: AdminRoute,
  body: object,
  { address, timeoutMs }: CtsAuthCallOptions = {},
): Promise<T> {
  const headers = address === undefined ? {} : { [CLIENT_ADDRESS_HEADER]: address }
  try {
    return await callRoute<T>(paths.ctsAuthSocket, route, body, timeoutMs, { headers })
  } catch (error) {
    // The system error names a socket path, which is of no use to a browser user.
    const { syscall } = ((error as Error).cause ?? error) as NodeJS.ErrnoException
    throw syscall === undefined
      ? error
      : new Error('cts-auth is not running on this server; try another server')
  }
}

/** Passes a request on with the user's session, by which cts-auth authorizes and audits it. */
export async function relayToCtsAuth(
  paths: InstallPaths,
  route: AdminRoute,
  body: object,
  { session, address }: { readonly session: string; readonly address: string },
): Promise<HttpReply> {
  const response = await sendToUnixSocket(paths.ctsAuthSocket, {
    path: route.path,
    headers: {
      authorization: `Bearer ${session}`,
      [CLIENT_ADDRESS_HEADER]: address,
    },
    json: { ...body, json: true },
    timeouts: { idleMs: CONFIGURATION_TIMEOUT_MS },
  }).catch((cause: unknown) => {
    throw new Error('cts-auth on this server did not respond; reload to see whether a change was saved', {
      cause,
    })
  })
  const text = await readBodyText(response.body, 4 * MAX_CONFIGURATION_BYTES)
  return {
    status: response.status,
    type: 'application/json',
    body: text ?? '',
    headers: { 'cache-control': 'no-store' },
  }
}
