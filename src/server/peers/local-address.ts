import { networkInterfaces } from 'node:os'
import type { Log } from '../../platform/log.ts'
import type { ClusterState } from './cluster-state.ts'

/** How long a server waits at its start until its network has its address, in milliseconds. */
const NETWORK_WAIT_MS = 20_000

/**
 * The address by which the other servers know this one: the one of the operator's list that is an address of
 * this machine. Undefined as long as no list names it; a single server listens on all of its addresses. At
 * boot the network may come later than this: it is waited for.
 * @param waitMs how long, in milliseconds
 * @throws a sentence if the machine has none of the addresses by then
 */
export async function waitForLocalAddress(
  state: Pick<ClusterState, 'desired' | 'left'>,
  log: Log,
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
        `${message}. Nothing was changed. Restore the address, or replace this server from one of its peers`,
      )
    }
    if (!hasWarned) log.warning(`${message} yet; waiting for the network`)
    await new Promise((resolve) => setTimeout(resolve, 200))
  }
}

/** The IPv4 addresses of this machine. */
export function listLocalAddresses(): string[] {
  return Object.values(networkInterfaces()).flatMap((list) =>
    (list ?? []).filter((a) => a.family === 'IPv4').map((a) => a.address),
  )
}
