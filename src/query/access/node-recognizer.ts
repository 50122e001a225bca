import { hash, timingSafeEqual } from 'node:crypto'
import { deriveReadCredential, type NodeIdentity } from '../../access/definitions/read-access.ts'
import { isLinkLocal, normalizeIp } from '../../base/text/net/ip.ts'
import type { StoreHandle } from '../../store/client/local-connection.ts'
import { type HostIdentity, readHostIdentities } from '../../store/read/host-identities.ts'
import { runPipelined } from '../../store/read/table-scan.ts'
import { readLogin, readStoreAccess } from '../../store/settings/logins.ts'
import { addressTable } from '../../tables/l3/address.ts'

/** A pre-approved host has only the fingerprint in the store, which is public and must not serve as a key. */
const SHA1_HEX_LENGTH = 40
/** Unknown clients trigger rebuilds of the index, so their rate and their share of the time are limited. */
const MIN_INDEX_AGE_MS = 1000
const MAX_INDEX_DUTY = 0.05
/** Interface addresses that other clients appear to come from: behind a local proxy or Docker's. */
const PROXY_ADDRESS = /^(127\.|::1$|172\.17\.0\.1$)/

export type StoreRead = <T>(operation: (handle: StoreHandle) => Promise<T>) => Promise<T>

/** A client of port 9002. Nodes of older releases present no identity. */
export interface QueryClient {
  readonly address: string
  readonly node: NodeIdentity | undefined
  readonly readKey?: string
}

/** Decides whether a client is an enrolled node. Every match is confirmed in the store, so none is stale. */
export class NodeRecognizer {
  private readonly read: StoreRead
  /** The candidate hostnames by address, for clients that name no host. */
  private index: ReadonlyMap<string, readonly string[]> = new Map()
  private rebuilding: Promise<void> | undefined
  private nextRebuildAt = 0

  constructor(read: StoreRead) {
    this.read = read
  }

  /** Rejects while the store is unavailable. */
  async isEnrolled({ address, node, readKey = '' }: QueryClient): Promise<boolean> {
    // Any copy of the store yields the credentials and addresses that count otherwise.
    if ((await this.read(readStoreAccess)) === 'enrolled') {
      const login = node && (await this.read((store) => readLogin(store, node.hostname)))
      return login !== undefined && login.readKeyHash === hash('sha256', readKey)
    }
    if (node) return (await this.hasValidCredential(node)) || this.hasAddress([node.hostname], address)
    if (await this.hasAddress(this.index.get(address) ?? [], address)) return true
    await this.rebuildIndexIfDue()
    return this.hasAddress(this.index.get(address) ?? [], address)
  }

  private async hasValidCredential({ hostname, credential }: NodeIdentity): Promise<boolean> {
    if (credential === undefined) return false
    const digest = await this.read(({ redis, keys }) => redis.hget(keys.owners, hostname))
    if (digest?.length !== SHA1_HEX_LENGTH) return false
    return timingSafeEqual(Buffer.from(deriveReadCredential(digest, hostname)), Buffer.from(credential))
  }

  private async hasAddress(hostnames: readonly string[], address: string): Promise<boolean> {
    if (hostnames.length === 0) return false
    return (await this.read((store) => readHostsByAddress(store, hostnames))).has(address)
  }

  private rebuildIndexIfDue(): Promise<void> | undefined {
    const startedAt = performance.now()
    if (this.rebuilding || startedAt < this.nextRebuildAt) return this.rebuilding
    this.rebuilding = this.read((store) => readHostsByAddress(store))
      .then((index) => {
        this.index = index
        const now = performance.now()
        this.nextRebuildAt = now + Math.max(MIN_INDEX_AGE_MS, (now - startedAt) / MAX_INDEX_DUTY)
      })
      .finally(() => {
        this.rebuilding = undefined
      })
    return this.rebuilding
  }
}

/**
 * Maps addresses to the hosts that they identify. Redis functions cannot see a client's address, so it is the
 * one that the agent reports for its session. If it reported none, the host's interface addresses count.
 */
async function readHostsByAddress(
  store: StoreHandle,
  only?: readonly string[],
): Promise<Map<string, string[]>> {
  const hosts = (await readHostIdentities(store, only)).filter(({ isKnownByAddress }) => isKnownByAddress)
  const index = new Map<string, string[]>()
  const add = (address: string, hostname: string) => {
    const hostnames = index.get(address) ?? []
    hostnames.push(hostname)
    index.set(address, hostnames)
  }
  for (const { hostname, source } of hosts) if (source !== undefined) add(normalizeIp(source), hostname)
  const others = hosts.filter(({ source }) => source === undefined)
  const rowKeys = await runPipelined<HostIdentity, string[]>(store.redis, others, (batch, { hostname }) =>
    batch.hkeys(store.keys.state(addressTable.name, hostname)),
  )
  for (const [i, { hostname }] of others.entries()) {
    // A row's key starts with `<address>/<prefix length>`.
    const addresses = new Set(rowKeys[i]!.flatMap((key) => /^([\da-f.:]+)\/\d/.exec(key)?.[1] ?? []))
    for (const address of addresses)
      if (!PROXY_ADDRESS.test(address) && !isLinkLocal(address)) add(address, hostname)
  }
  return index
}
