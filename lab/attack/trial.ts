import { readSecrets } from '../../src/config/secrets.ts'
import { parseEntryTime } from '../../src/model/protocol/entry-id.ts'
import { REDIS_PORT } from '../../src/store/client/constants.ts'
import { buildStoreKeys } from '../../src/store/client/keys.ts'
import { MasterFinder } from '../../src/store/ingest/master-discovery.ts'
import { asAdmin } from '../cluster/admin-connection.ts'
import type { LabCluster } from '../cluster/cluster.ts'
import type { LabServer } from '../cluster/server.ts'
import { until } from '../util/until.ts'
import type { History } from '../verify/recorder.ts'
import { type AttackName, isOfUser } from './kinds/index.ts'
import { withLittleMemory } from './low-memory.ts'
import { startAttack, type Told } from './spawn.ts'

/** What was seen of one attack. */
export interface Finding {
  readonly attack: AttackName
  /** The longest time without an acknowledged change, from its beginning to the recovery, in milliseconds. */
  readonly gapMs: number
  /** The longest time in which no new connection could be made, in milliseconds. */
  readonly refusedMs: number
  /** The masters that were seen after the first. */
  readonly changes: readonly string[]
  /**
   * The most that the connections of the master's Redis and of its Sentinel took of their memory, in bytes.
   */
  readonly redisBytes: number
  readonly sentinelBytes: number
  /** How long it took until all servers were in order again after its end, in milliseconds. */
  readonly recoveredMs: number
  /** What `netq config ts check` said on the master while it lasted, each sentence once. */
  readonly said: readonly string[]
  readonly told: Told
  /** Hosts that the servers know at its end. */
  readonly hosts: number
  /** How far back the log reached at its end, in milliseconds. */
  readonly logMs: number
}

const LOOK_MS = 250
/** The most that an attack may cost: without an acknowledged change, and until all is in order; ms. */
export const MOST = { gapMs: 3000, recoveredMs: 60_000 }
/** A user of this machine by number, who need not exist. */
const SOMEBODY = 61_234

/** Whether the promise was kept: no other master, and no longer trouble than that. */
export const isHarmless = ({ changes, gapMs, recoveredMs }: Finding): boolean =>
  changes.length === 0 && gapMs <= MOST.gapMs && recoveredMs <= MOST.recoveredMs

/**
 * One attack against the master, from this address or, if a user of a server does it, from that of a replica,
 * and what became of the cluster meanwhile.
 */
export function attackOnce(
  programs: string,
  cluster: LabCluster,
  history: History,
  attack: AttackName,
  target: { readonly from: string; readonly ms: number },
): Promise<Finding> {
  return withLittleMemory(cluster, attack, () => attackAsIs(programs, cluster, history, attack, target))
}

async function attackAsIs(
  programs: string,
  cluster: LabCluster,
  history: History,
  attack: AttackName,
  { from, ms }: { readonly from: string; readonly ms: number },
): Promise<Finding> {
  const master = await cluster.master()
  const others = cluster.addresses.filter((ip) => ip !== master.address)
  const begun = Date.now()
  const target = { servers: [master.address, ...others], agents: history.hosts, from, ms }
  const become = ['setpriv', `--reuid=${SOMEBODY}`, `--regid=${SOMEBODY}`, '--clear-groups']
  const attacker = isOfUser(attack)
    ? startAttack(programs, attack, { ...target, from: others[0]! }, become)
    : startAttack(programs, attack, target)
  let over = false
  const ended = attacker.over.finally(() => {
    over = true
  })
  const changes: string[] = []
  const said = new Set<string>()
  const most = { redis: 0, sentinel: 0 }
  const look = async (service: 'redis' | 'sentinel') => {
    // With the product's limits: who waits here does not see what the servers say meanwhile.
    const connection = await asAdmin(master, service, {})
    try {
      const clients = (await connection.call('CLIENT', 'LIST')) as string
      const bytes = [...clients.matchAll(/ tot-mem=(\d+)/g)].reduce((sum, [, n]) => sum + Number(n), 0)
      most[service] = Math.max(most[service], bytes)
    } finally {
      connection.disconnect()
    }
  }
  let [came, refusedMs] = [performance.now(), 0]
  const newcomers = (async () => {
    while (!over) {
      const finder = new MasterFinder(cluster.addresses, REDIS_PORT)
      await finder.find().then(
        ({ redis }) => {
          redis.disconnect()
          refusedMs = Math.max(refusedMs, performance.now() - came)
          came = performance.now()
        },
        () => {},
      )
      finder.close()
      await new Promise((resolve) => setTimeout(resolve, LOOK_MS))
    }
    refusedMs = Math.max(refusedMs, performance.now() - came)
  })()
  while (!over) {
    await Promise.all([look('redis').catch(() => {}), look('sentinel').catch(() => {})])
    const { out } = await cluster.netq(master.name, 'config', 'ts', 'check', 'json')
    const checked = JSON.parse(out) as { master: string | null; reasons: { sentence: string }[] }
    for (const { sentence } of checked.reasons) said.add(sentence)
    const seen = checked.master ?? '-'
    if (seen !== (changes.at(-1) ?? master.address)) changes.push(seen)
    await new Promise((resolve) => setTimeout(resolve, LOOK_MS))
  }
  const end = Date.now()
  const told = await ended
  await newcomers
  const held = await heldAt(master)
  await until('all servers are in order again', async () => {
    for (const { name } of cluster.servers)
      if ((await cluster.netq(name, 'config', 'ts', 'check')).status !== 0) return false
    return true
  })
  await until('changes are acknowledged again', () => history.acknowledgedSince(end))
  const now = Date.now()
  return {
    attack,
    gapMs: history.longestGap(begun, now),
    refusedMs: Math.round(refusedMs),
    changes,
    redisBytes: most.redis,
    sentinelBytes: most.sentinel,
    recoveredMs: now - end,
    said: [...said],
    told,
    ...held,
  }
}

async function heldAt(master: LabServer): Promise<Pick<Finding, 'hosts' | 'logMs'>> {
  const keys = buildStoreKeys(readSecrets(master.paths)!.prefix)
  const redis = await asAdmin(master)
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
