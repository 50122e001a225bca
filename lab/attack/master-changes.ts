import { parseFieldPairs } from '../../src/cluster/redis/admin-connections.ts'
import type { ClusterHealth } from '../../src/protocol/cluster/health.ts'
import { SENTINEL_MASTER_NAME } from '../../src/store/client/constants.ts'
import { openAdminConnection } from '../cluster/admin-connection.ts'
import type { LabServer } from '../cluster/server.ts'

/** A master and its epoch, which every promotion raises. */
export interface MasterTerm {
  readonly master: string
  readonly epoch: number
}

/** Asks the server's Sentinel, and waits for it even on a starved machine. */
export async function readMasterTerm(server: LabServer): Promise<MasterTerm> {
  const sentinel = await openAdminConnection(server, 'sentinel')
  try {
    const fields = parseFieldPairs(
      (await sentinel.call('SENTINEL', 'MASTER', SENTINEL_MASTER_NAME)) as string[],
    )
    return { master: fields.get('ip')!, epoch: Number(fields.get('config-epoch')) }
  } finally {
    sentinel.disconnect()
  }
}

/**
 * Lists each new master, and `-` for a time without one. A sample whose state is not known shows neither; the
 * epoch reveals a failover that such samples hide, even if the first master has returned.
 */
export function listMasterChanges(
  before: MasterTerm,
  samples: readonly Pick<ClusterHealth, 'state' | 'master'>[],
  after: MasterTerm,
): string[] {
  const seen = samples.filter(({ state }) => state !== 'not known').map(({ master }) => master ?? '-')
  const changes = [...seen, after.master].filter((master, i, all) => master !== (all[i - 1] ?? before.master))
  return changes.length === 0 && after.epoch !== before.epoch ? [after.master] : changes
}
