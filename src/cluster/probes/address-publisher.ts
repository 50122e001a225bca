import { hash } from 'node:crypto'
import { encodeMonitoredAddresses } from '../../protocol/agent/monitored-addresses.ts'
import type { StoreHandle } from '../../store/client/local-connection.ts'
import { readAcceptedHosts } from '../../store/read/acceptance.ts'
import { LocalStoreReader } from '../../store/read/reader.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { MAX_ADDRESSES_PER_NODE } from './endpoints.ts'

/** The shortest time between two runs. Agents learn the result only with their next heartbeat. */
export const ADDRESS_PUBLICATION_PAUSE_MS = 5000
/** The pause after a run, as a multiple of its duration. This limits CPU use to 0.5% of a core. */
const COOLDOWN_FACTOR = 200
/** A run that a busy server delayed must not keep new nodes unknown for long. */
const MAX_COOLDOWN_MS = 60_000

/** Keeps the monitored addresses in the store up to date, for the agents. It acts only on the master. */
export class AddressPublisher {
  private readonly openStore: () => Promise<StoreHandle>
  /** In performance.now() time. */
  private cooledAt = 0

  constructor(openStore: () => Promise<StoreHandle>) {
    this.openStore = openStore
  }

  /** Returns the delay until the next poll, in milliseconds. */
  async poll(): Promise<number> {
    const startedAt = performance.now()
    if (startedAt < this.cooledAt) return this.cooledAt - startedAt
    await this.publish()
    const endedAt = performance.now()
    this.cooledAt = endedAt + Math.min(MAX_COOLDOWN_MS, COOLDOWN_FACTOR * (endedAt - startedAt))
    return Infinity
  }

  async publish(): Promise<void> {
    // The control loop reports an outage of Redis.
    const store = await this.openStore().catch(() => undefined)
    if (!store) return
    const { redis, keys } = store
    const fields = await redis.hmget(keys.cluster, 'passive-loss', 'addresses-version').catch(() => undefined)
    if (!fields || fields[0] === 'off' || (await redis.role())[0] !== 'master') return
    const ranges = encodeMonitoredAddresses(await readAddresses(store))
    const version = hash('sha1', ranges).slice(0, 16)
    if (version !== fields[1]) await redis.call('FCALL', 'netq_publish_addresses', 0, version, ranges)
  }
}

async function readAddresses(store: StoreHandle): Promise<Set<string>> {
  const reader = new LocalStoreReader({ get: async () => store })
  const hostnames = await readAcceptedHosts(store)
  const addresses = new Set<string>()
  const counts = new Map<string, number>()
  for await (const { hostname, rows } of reader.scan([addressTable.name], hostnames, { ignoresKeys: true })) {
    const count = counts.get(hostname) ?? 0
    const accepted = rows.slice(0, MAX_ADDRESSES_PER_NODE - count)
    counts.set(hostname, count + accepted.length)
    for (const { row } of accepted) if (typeof row.address === 'string') addresses.add(row.address)
  }
  return addresses
}
