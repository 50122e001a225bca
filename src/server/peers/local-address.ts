import { networkInterfaces } from 'node:os'
import type { Logger } from '../../platform/log.ts'
import type { ClusterState } from './cluster-state.ts'

const NETWORK_WAIT_MS = 20_000

/**
 * Returns the local address that appears in the server list, or undefined if there is no list; a standalone
 * server listens on all addresses. At boot the network may come up later than cts-auth, so this waits for up
 * to `waitMs` and then rejects.
 */
export async function waitForLocalAddress(
  state: Pick<ClusterState, 'desired' | 'left'>,
  log: Logger,
  waitMs = NETWORK_WAIT_MS,
): Promise<string | undefined> {
  const known = [...(state.desired?.order ?? []), ...(state.left?.order ?? [])]
  if (known.length === 0) return undefined
  const deadline = performance.now() + waitMs
  for (let hasWarned = false; ; hasWarned = true) {
    const local = listLocalAddresses()
    const address = known.find((ip) => local.includes(ip))
    if (address !== undefined) return address
    const message = `none of ${known.join(', ')} is an address of this machine (${local.join(', ')})`
    if (performance.now() > deadline) {
      throw new Error(
        `${message}. Nothing was changed. Restore the address, set NETQ_ADDRESS and NETQ_BIND_ADDRESS if the server is behind NAT, or replace this server by running netq config ts add server on another cluster member`,
      )
    }
    if (!hasWarned) log.warning(`${message} yet; waiting for the network`)
    await new Promise((resolve) => setTimeout(resolve, 200))
  }
}

/** Returns this machine's addresses, except for IPv6 link-local ones, which need a zone. */
export function listLocalAddresses(): string[] {
  return Object.values(networkInterfaces()).flatMap((list) =>
    (list ?? []).filter((a) => !a.scopeid).map((a) => a.address),
  )
}
