import { connect } from 'node:net'
import type { Duplex } from 'node:stream'
import type { Client } from 'ssh2'
import type { UserLogin } from '../../settings/devices/credential.ts'
import { HostKeyError, logInBySsh, SshHandshakeError } from './ssh-login.ts'
import type { TransportOptions } from './transport.ts'

/** More than the types of key that a server can have. */
const MAX_HOST_KEYS = 6

/**
 * Connects and logs in. A pin names no key type, so if the server presents another key, its other keys are
 * tried too. No credential is sent until one matches.
 * @param closed destroys the connection, whenever it aborts
 */
export async function dialSsh(
  options: TransportOptions,
  login: UserLogin,
  closed: AbortSignal,
): Promise<{ client: Client; socket: Duplex }> {
  const { address, port, tunnel } = options
  const mismatches: HostKeyError[] = []
  for (;;) {
    const socket = tunnel ? await tunnel(address, port) : connect({ host: address, port, noDelay: true })
    socket.on('error', () => {})
    closed.addEventListener('abort', () => socket.destroy())
    try {
      closed.throwIfAborted()
      return {
        socket,
        client: await logInBySsh(
          socket,
          options,
          login,
          mismatches.map(({ keyType }) => keyType),
        ),
      }
    } catch (error) {
      socket.destroy()
      // With no key left, the handshake fails.
      if (!(error instanceof HostKeyError))
        throw (error instanceof SshHandshakeError && mismatches[0]) || error
      if (mismatches.push(error) === MAX_HOST_KEYS || !options.identity.isPinned) throw mismatches[0]
    }
  }
}
