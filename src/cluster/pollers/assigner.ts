import { hash, randomBytes } from 'node:crypto'
import type { Logger } from '../../base/platform/log.ts'
import { POLLED_OWNER } from '../../protocol/poller/poll-status.ts'
import type { StoreHandle } from '../../store/client/local-connection.ts'
import { readAssignments, readDeviceReach, readPollers } from '../../store/read/pollers.ts'
import { removeHosts } from '../../store/settings/remove-hosts.ts'
import { type PollerCandidate, planMoves } from './plan.ts'

/** While there are devices. A poller that has stopped writes nothing. */
const POLL_INTERVAL_MS = 1000
/** A poller that keeps restarting must not pull devices back and forth. */
const SETTLE_MS = 10_000
/** Bounds the time for which one call blocks the master. */
const DEVICES_PER_WRITE = 200

type MasterStore = StoreHandle & { readonly prefix: string }

/**
 * Spreads the devices over the live pollers, and removes the nodes of deleted ones. Acts only on the master.
 */
export class DeviceAssigner {
  private readonly openStore: () => Promise<MasterStore>
  private readonly log: Logger
  /** In performance.now() time, by server. */
  private aliveSince: ReadonlyMap<string, number> = new Map()

  constructor(openStore: () => Promise<MasterStore>, log: Logger) {
    this.openStore = openStore
    this.log = log
  }

  /** Returns the delay until the next poll, in milliseconds. */
  async poll(now = performance.now()): Promise<number> {
    // The control loop reports an outage of Redis.
    const store = await this.openStore().catch(() => undefined)
    const isInUse = await store?.redis.exists(store.keys.devices, store.keys.assignments).catch(() => 0)
    if (!store || !isInUse || (await store.redis.role())[0] !== 'master') return Infinity
    const { redis, keys } = store
    const [servers, fence, digest] = await redis.hmget(keys.cluster, 'servers', 'fence', 'poller-key')
    if (fence) return POLL_INTERVAL_MS
    await renewKey(store, servers ?? '', digest)
    const [names, assignments] = await Promise.all([redis.hkeys(keys.devices), readAssignments(store)])
    const current = new Map(names.map((name) => [name, assignments.get(name)?.server]))
    const moves = planMoves(current, await this.listCandidates(store, now), await readDeviceReach(store))
    await writeAssignments(store, [...moves])
    const moved = [...moves].filter(([name]) => assignments.has(name))
    for (const [server, { length }] of Map.groupBy(moved, ([, to]) => to))
      this.log.info(`moved ${length} of ${names.length} devices to the poller of ${server}`)
    await removeDevices(
      store,
      [...assignments.keys()].filter((name) => !current.has(name)),
    )
    return POLL_INTERVAL_MS
  }

  private async listCandidates(store: StoreHandle, now: number): Promise<PollerCandidate[]> {
    const alive = (await readPollers(store)).filter(({ isAlive }) => isAlive)
    this.aliveSince = new Map(alive.map(({ server }) => [server, this.aliveSince.get(server) ?? now]))
    return [...this.aliveSince].map(([server, since]) => ({ server, isSettled: now - since >= SETTLE_MS }))
  }
}

/** A former member must not go on polling, so the key changes with the set of servers. */
async function renewKey(
  { redis, keys }: StoreHandle,
  servers: string,
  digest?: string | null,
): Promise<void> {
  const members = servers.split(' ').sort().join(' ')
  const [key, keyMembers] = await redis.hmget(keys.pollerKey, 'key', 'servers')
  if (key && keyMembers === members && hash('sha1', key) === digest) return
  await redis.call('FCALL', 'netq_poller_key', 0, randomBytes(32).toString('hex'), members)
}

async function writeAssignments(
  { redis }: StoreHandle,
  moves: readonly (readonly string[])[],
): Promise<void> {
  for (let i = 0; i < moves.length; i += DEVICES_PER_WRITE)
    await redis.call('FCALL', 'netq_assign_devices', 0, ...moves.slice(i, i + DEVICES_PER_WRITE).flat())
}

/** The assignment goes last, so that an interrupted removal is repeated. */
async function removeDevices(store: MasterStore, names: readonly string[]): Promise<void> {
  if (names.length === 0) return
  const { redis, keys, prefix } = store
  const owners = await redis.hmget(keys.owners, ...names)
  const polled = names.filter((_, i) => owners[i] === POLLED_OWNER)
  await removeHosts(redis, prefix, 1, polled, { force: true })
  await writeAssignments(
    store,
    names.map((name) => [name, '']),
  )
}
