/**
 * Why a server became the master. The store keeps these words for ever, and the history shows them as they
 * are.
 */
export const MASTER_CHANGE_CAUSES = {
  failover: 'failover: the master was lost',
  switchover: 'switchover',
  /**
   * The store's library knows this one, too (ELECTED in cluster.lua): it is written down although the master
   * is the same.
   */
  election: 'election after a full stop',
  single: 'started as a single server',
  address: 'this server was given its address',
} as const

/** What a change of master that the store has came from; undefined: words of another version. */
export function parseMasterChangeCause(
  text: string | undefined,
): keyof typeof MASTER_CHANGE_CAUSES | undefined {
  return (Object.keys(MASTER_CHANGE_CAUSES) as (keyof typeof MASTER_CHANGE_CAUSES)[]).find(
    (cause) => MASTER_CHANGE_CAUSES[cause] === text,
  )
}
