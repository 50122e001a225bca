import { readSecrets } from '../../src/base/config/secrets.ts'
import type { ClusterHealth } from '../../src/protocol/cluster/health.ts'
import { parseEntryTime } from '../../src/protocol/core/entry-id.ts'
import { listClients } from '../../src/store/client/client-list.ts'
import { REDIS_PORT } from '../../src/store/client/constants.ts'
import { buildStoreKeys } from '../../src/store/client/keys.ts'
import { MasterFinder } from '../../src/store/ingest/master-discovery.ts'
import { openAdminConnection } from '../cluster/admin-connection.ts'
import type { LabCluster } from '../cluster/cluster.ts'
import { admitLabReader } from '../cluster/lab-reader.ts'
import type { LabServer } from '../cluster/server.ts'
import { dialLabServer } from '../cluster/store-client.ts'
import { until } from '../util/until.ts'
import type { WriteRecorder } from '../verify/recorder.ts'
import { type AttackName, isLocalUserAttack } from './kinds/index.ts'
import { withLowMemory } from './low-memory.ts'
import { listMasterChanges, readMasterTerm } from './master-changes.ts'
import { type ConnectionCounts, startAttack } from './spawn.ts'

export interface AttackResult {
  readonly attack: AttackName
  /** Longest time without an acknowledged change, from the start of the attack until recovery. */
  readonly gapMs: number
  /** Longest time in which no new connection succeeded. */
  readonly refusedMs: number
  /** Each new master, and `-` for a time without one. */
  readonly masterChanges: readonly string[]
  /** Peak client memory of the master's Redis and Sentinel. */
  readonly redisBytes: number
  readonly sentinelBytes: number
  /** Time from the end of the attack until all servers were healthy. */
  readonly recoveredMs: number
  /** Distinct messages of `netq config ts check` on the master during the attack. */
  readonly healthMessages: readonly string[]
  readonly connections: ConnectionCounts
  /** Known hosts after the attack. */
  readonly hosts: number
  /** Time span that the log covered after the attack. */
  readonly logMs: number
}

const POLL_INTERVAL_MS = 250
/** The acceptable impact of an attack. */
export const MAX_IMPACT = { gapMs: 3000, recoveredMs: 60_000 }
/** The user need not exist. */
const UNPRIVILEGED_UID = 61_234

/** True if there was no failover and the impact stayed within `MAX_IMPACT`. */
export const isWithinLimits = ({ masterChanges, gapMs, recoveredMs }: AttackResult): boolean =>
  masterChanges.length === 0 && gapMs <= MAX_IMPACT.gapMs && recoveredMs <= MAX_IMPACT.recoveredMs

/**
 * Runs one attack against the master and measures its impact. A local-user attack comes from a replica's
 * address.
 */
export async function runAttack(
  programs: string,
  cluster: LabCluster,
  history: WriteRecorder,
  attack: AttackName,
  target: { readonly from: string; readonly ms: number },
): Promise<AttackResult> {
  // Refused queries cost the servers next to nothing, so this attack runs as an accepted node.
  if (attack === 'askers') await admitLabReader(await cluster.master())
  return withLowMemory(cluster, attack, () => measureAttack(programs, cluster, history, attack, target))
}

async function measureAttack(
  programs: string,
  cluster: LabCluster,
  history: WriteRecorder,
  attack: AttackName,
  { from, ms }: { readonly from: string; readonly ms: number },
): Promise<AttackResult> {
  const master = await cluster.master()
  const replicas = cluster.addresses.filter((ip) => ip !== master.address)
  const termBefore = await readMasterTerm(master)
  const startedAt = Date.now()
  const target = { servers: [master.address, ...replicas], agents: history.hosts, from, ms }
  const dropPrivileges = [
    'setpriv',
    `--reuid=${UNPRIVILEGED_UID}`,
    `--regid=${UNPRIVILEGED_UID}`,
    '--clear-groups',
  ]
  const attacker = isLocalUserAttack(attack)
    ? startAttack(programs, attack, { ...target, from: replicas[0]! }, dropPrivileges)
    : startAttack(programs, attack, target)
  let finished = false
  const ended = attacker.finished.finally(() => {
    finished = true
  })
  const samples: ClusterHealth[] = []
  const peakBytes = { redis: 0, sentinel: 0 }
  const sampleMemory = async (service: 'redis' | 'sentinel') => {
    // Uses the product's short timeouts: a long wait here would miss health messages.
    const connection = await openAdminConnection(master, service, {})
    try {
      const bytes = (await listClients(connection)).reduce((sum, client) => sum + client.bytes, 0)
      peakBytes[service] = Math.max(peakBytes[service], bytes)
    } finally {
      connection.disconnect()
    }
  }
  let lastConnectedAt = performance.now()
  let refusedMs = 0
  const connecting = (async () => {
    while (!finished) {
      const finder = new MasterFinder(cluster.addresses, REDIS_PORT, dialLabServer)
      await finder.find().then(
        ({ redis }) => {
          redis.disconnect()
          refusedMs = Math.max(refusedMs, performance.now() - lastConnectedAt)
          lastConnectedAt = performance.now()
        },
        () => {},
      )
      finder.close()
      await new Promise((resolve) => setTimeout(resolve, POLL_INTERVAL_MS))
    }
    refusedMs = Math.max(refusedMs, performance.now() - lastConnectedAt)
  })()
  while (!finished) {
    await Promise.all([sampleMemory('redis').catch(() => {}), sampleMemory('sentinel').catch(() => {})])
    const { out } = await cluster.netq(master.name, 'config', 'ts', 'check', 'json')
    samples.push(JSON.parse(out) as ClusterHealth)
    await new Promise((resolve) => setTimeout(resolve, POLL_INTERVAL_MS))
  }
  const end = Date.now()
  const connections = await ended
  await connecting
  const storeStats = await readStoreStats(master)
  await until('all servers are healthy again', async () => {
    for (const { name } of cluster.servers)
      if ((await cluster.netq(name, 'config', 'ts', 'check')).status !== 0) return false
    return true
  })
  await until('changes are acknowledged again', () => history.acknowledgedSince(end))
  const now = Date.now()
  return {
    attack,
    gapMs: history.longestGap(startedAt, now),
    refusedMs: Math.round(refusedMs),
    masterChanges: listMasterChanges(termBefore, samples, await readMasterTerm(master)),
    redisBytes: peakBytes.redis,
    sentinelBytes: peakBytes.sentinel,
    recoveredMs: now - end,
    healthMessages: [...new Set(samples.flatMap(({ reasons }) => reasons.map(({ sentence }) => sentence)))],
    connections,
    ...storeStats,
  }
}

async function readStoreStats(master: LabServer): Promise<Pick<AttackResult, 'hosts' | 'logMs'>> {
  const keys = buildStoreKeys(readSecrets(master.paths)!.prefix)
  const redis = await openAdminConnection(master)
  try {
    const [first] = await redis.xrange(keys.log, '-', '+', 'COUNT', 1)
    return {
      hosts: await redis.scard(keys.hosts),
      logMs: first ? Date.now() - parseEntryTime(first[0]) : 0,
    }
  } finally {
    redis.disconnect()
  }
}
