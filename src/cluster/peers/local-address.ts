import { createSocket } from 'node:dgram'
import { isIPv6 } from 'node:net'
import { networkInterfaces } from 'node:os'
import type { Logger } from '../../base/platform/log.ts'
import { PEER_PORT } from '../../protocol/cluster/peer.ts'
import type { ClusterState } from './cluster-state.ts'

const NETWORK_WAIT_MS = 20_000
/** Short enough for a clone to report to its notifier what it is, before that reports an outage. */
const MEMBER_WAIT_MS = 3000

/**
 * Returns the local address that appears in the server list, or undefined if there is no list; a standalone
 * server listens on all addresses. At boot the network may come up later than cts-auth, so this waits for up
 * to `waitMs` and then rejects. A member that has a route to the others from another address continues with
 * that one, to report that it is misplaced.
 */
export async function waitForLocalAddress(
  state: Pick<ClusterState, 'desired' | 'left'>,
  log: Logger,
  waitMs = NETWORK_WAIT_MS,
): Promise<string | undefined> {
  const known = [...(state.desired?.order ?? []), ...(state.left?.order ?? [])]
  if (known.length === 0) return undefined
  const started = performance.now()
  for (let hasWarned = false; ; hasWarned = true) {
    const local = listLocalAddresses()
    const address = known.find((ip) => local.includes(ip))
    if (address !== undefined) return address
    const message = `none of ${known.join(', ')} is an address of this machine (${local.join(', ')})`
    const waitedMs = performance.now() - started
    const mayBeMisplaced = state.desired?.formed && waitedMs > Math.min(waitMs, MEMBER_WAIT_MS)
    const source = mayBeMisplaced ? await findSourceAddress(known[0]!) : undefined
    if (source !== undefined) return source
    if (waitedMs > waitMs) {
      throw new Error(
        `${message}. Nothing was changed. Restore the address, set NETQ_ADDRESS and NETQ_BIND_ADDRESS if the server is behind NAT, or replace this server by running netq config ts add server on another cluster member`,
      )
    }
    if (!hasWarned) log.warning(`${message} yet; waiting for the network`)
    await new Promise((resolve) => setTimeout(resolve, 200))
  }
}

/** Returns the local address of the route to `ip`, if there is one. Connecting a UDP socket sends nothing. */
export function findSourceAddress(ip: string): Promise<string | undefined> {
  const socket = createSocket(isIPv6(ip) ? 'udp6' : 'udp4')
  return new Promise<string | undefined>((resolve) => {
    socket.once('error', () => resolve(undefined))
    socket.once('connect', () => resolve(socket.address().address))
    socket.connect(PEER_PORT, ip)
  }).finally(() => socket.close())
}

/** Returns this machine's addresses, except for IPv6 link-local ones, which need a zone. */
export function listLocalAddresses(): string[] {
  return Object.values(networkInterfaces()).flatMap((list) =>
    (list ?? []).filter((a) => !a.scopeid).map((a) => a.address),
  )
}
