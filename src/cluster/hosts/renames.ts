import { randomUUID } from 'node:crypto'
import { Baseline } from '../../network/expectations/baseline.ts'
import { formatConnectionName } from '../../protocol/core/connection-name.ts'
import { computeHeartbeatTimeoutMs } from '../../protocol/core/heartbeat-timing.ts'
import { isRecent } from '../../protocol/core/recency.ts'
import { moveLabels } from '../../settings/labels/schema.ts'
import { listClients } from '../../store/client/client-list.ts'
import type { StoreHandle } from '../../store/client/local-connection.ts'
import { readStoredLabels } from '../../store/read/labels.ts'
import { LocalStoreReader } from '../../store/read/reader.ts'

/** A request waits for its old name to fall silent. */
const RETRY_INTERVAL_MS = 500
/** A waiting agent repeats its request several times per second. */
const REQUEST_LIFETIME_MS = 3000
/** After a failover, a living original may not have connected yet. */
const RECONNECT_TIME_MS = 10_000
/** A rename logs all rows of a host outside its quota, so it is repeated no faster than this. */
const LOGGED_BYTES_PER_MS = 100

/** Renames the hosts whose agents ask for it, if this is the master. Returns the next delay. */
export async function grantRenames(store: StoreHandle | undefined): Promise<number> {
  // The control loop reports an outage of Redis.
  const hosts = (await store?.redis.hkeys(store.keys.renames).catch(() => undefined)) ?? []
  if (!store || hosts.length === 0) return Infinity
  const { redis, keys } = store
  const reader = new LocalStoreReader({ get: async () => store })
  const { isMaster, writableSince } = await reader.health()
  if (!isMaster) return Infinity
  if (Math.abs(Date.now() - writableSince) < RECONNECT_TIME_MS) return RETRY_INTERVAL_MS
  const connectionNames = (await listClients(redis, 'normal')).map(({ name }) => name)
  for (const from of hosts) {
    const [to = '', , askedAt = 0] = (await redis.hget(keys.renames, from))?.split(' ') ?? []
    if (Math.abs(Date.now() - Number(askedAt)) > REQUEST_LIFETIME_MS) await redis.hdel(keys.renames, from)
    else if (await mayRetire(store, from, connectionNames)) await renameHost(store, reader, from, to)
  }
  return RETRY_INTERVAL_MS
}

/** A perfect clone has its original's secret, so the old name must also be out of use. */
async function mayRetire(
  { redis, keys }: StoreHandle,
  host: string,
  connectionNames: readonly string[],
): Promise<boolean> {
  const { id = '', seen, heartbeat = 0, renamed = 0, size = 0 } = await redis.hgetall(keys.agent(host))
  const now = Date.now()
  if (isRecent(Number(renamed), now, Number(size) / LOGGED_BYTES_PER_MS)) return false
  // A machine that lost power leaves its connection open.
  const isSilent = !isRecent(Number(seen), now, computeHeartbeatTimeoutMs(Number(heartbeat)))
  return isSilent || !connectionNames.includes(formatConnectionName(host, id))
}

/** After a concurrent change the store does nothing, and the request stays for the next poll. */
async function renameHost(
  store: StoreHandle,
  reader: LocalStoreReader,
  from: string,
  to: string,
): Promise<void> {
  const { revision, stored } = await readStoredLabels(store)
  const labels = moveLabels(stored, await store.redis.smembers(store.keys.hosts), from, to)
  const edit = Baseline.of(await reader.baseline()).planRename(from, to)
  await store.redis.call('FCALL', [
    ...['netq_rename', 0, from, to],
    ...[revision, randomUUID(), labels ? JSON.stringify(labels) : ''],
    ...(edit ? [edit.basedOn, ...edit.rows.flat()] : []),
  ])
}
