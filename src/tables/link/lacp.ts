/** IEEE 802.3ad port state bits: Synchronization, Collecting and Distributing. */
const LACP_ACTIVE_BITS = 0x38

/** Returns true if the port states of both ends say that they forward traffic. */
export function isLacpInSync(actor: number, partner: number): boolean {
  return (actor & partner & LACP_ACTIVE_BITS) === LACP_ACTIVE_BITS
}
