/**
 * Pairs that an alert has lost: each of `from` with each of `to`, in at least one direction. An end is a
 * node, or the address or prefix of something without an agent.
 */
export interface LostTraffic {
  /** Null stands for too many to list. Only the longer of the two lists is ever left out. */
  readonly from: readonly string[] | null
  readonly to: readonly string[] | null
  /** Set if only the packets for this prefix are lost. `to` then has the nodes with an address in it. */
  readonly prefix?: string
  /** Set if only some ports of this protocol are lost. */
  readonly protocol?: string
  /** Set if probes or counters show the loss. The forwarding tables may still deliver. */
  readonly measured?: true
  /** Set if some packets arrive, such as the small ones. */
  readonly partial?: true
}

type Ends = Pick<LostTraffic, 'from' | 'to'>

/** An alert lists only its first victims, but the shorter end of each loss has them all. */
export function addUnlistedVictims(listed: readonly string[], losses: readonly Ends[]): string[] {
  const selectShorter = ({ from, to }: Ends) =>
    (from && to ? (from.length < to.length ? from : to) : (from ?? to)) ?? []
  return [...new Set([...listed, ...losses.flatMap(selectShorter)])]
}
