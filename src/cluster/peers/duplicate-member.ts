import { getBoundAddress, type ServerAddresses } from '../../base/platform/net/server-addresses.ts'
import { connectTls, getPeerFingerprint } from '../../base/platform/net/tls-connect.ts'
import { PEER_PORT } from '../../protocol/cluster/peer.ts'

/** Delays each start behind a NAT device that drops a server's connections to its own address. */
const CONNECT_TIMEOUT_MS = 2000

/**
 * True if another process answers at this server's announced address with its certificate. A clone in a
 * container or behind NAT can bind all that its original binds, so nothing local reveals it. Call this before
 * this server listens or redirects that address, because it would then reach itself.
 */
export async function isRunningElsewhere(addresses: ServerAddresses, fingerprint: string): Promise<boolean> {
  const { address } = addresses
  const localAddress = getBoundAddress(addresses)
  if (address === undefined || address === localAddress) return false
  const options = { connectMs: CONNECT_TIMEOUT_MS, ...(localAddress && { localAddress }) }
  const socket = await connectTls({ host: address, port: PEER_PORT }, options).catch(() => undefined)
  const presented = socket && getPeerFingerprint(socket)
  socket?.destroy()
  return presented === fingerprint
}
