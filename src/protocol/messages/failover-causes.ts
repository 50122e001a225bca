/** The reasons that a server became the master. These strings are stored and shown, so must not change. */
export const MASTER_CHANGE_CAUSES = {
  failover: 'failover: the master was lost',
  switchover: 'switchover',
  /** Duplicated as ELECTED in cluster.lua, which records an election even if the master stays the same. */
  election: 'election after a full stop',
  single: 'started as a single server',
  address: 'this server was given its address',
} as const

type MasterChangeCause = keyof typeof MASTER_CHANGE_CAUSES

/** Maps a stored cause to its key. Returns undefined for text from another version. */
export function parseMasterChangeCause(text: string | undefined): MasterChangeCause | undefined {
  const causes = Object.keys(MASTER_CHANGE_CAUSES) as MasterChangeCause[]
  return causes.find((cause) => MASTER_CHANGE_CAUSES[cause] === text)
}
