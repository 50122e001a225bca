import type { DesiredClusterConfig } from './server-report.ts'

/** The part of cluster.json that shows whose state it is. */
export interface MemberState {
  readonly desired?: Pick<DesiredClusterConfig, 'formed' | 'order'> | undefined
  readonly pins: Readonly<Record<string, string>>
}

/** A server has the state of a member, but not its address: it is a clone, or its address has changed. */
export interface Misplacement {
  readonly server: string
  /** The member's address, unless the state does not show it. */
  readonly member?: string
}

/**
 * Detects that a member's state is in use at another address. A member pins the certificates of the others
 * and never its own, which also reveals a clone at the address of a different member.
 */
export function findMisplacement({ desired, pins }: MemberState, server: string): Misplacement | undefined {
  if (!desired?.formed) return undefined
  const unpinned = desired.order.filter((ip) => pins[ip] === undefined)
  if (desired.order.includes(server) && (unpinned.includes(server) || unpinned.length === 0)) return undefined
  return { server, ...(unpinned.length === 1 && { member: unpinned[0]! }) }
}
