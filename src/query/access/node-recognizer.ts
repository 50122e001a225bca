import { hash, timingSafeEqual } from 'node:crypto'
import { deriveReadCredential, type NodeIdentity } from '../../access/definitions/read-access.ts'
import { normalizeIp } from '../../base/text/net/ip.ts'
import type { StoreHandle } from '../../store/client/local-connection.ts'
import { readHostIdentities } from '../../store/read/host-identities.ts'
import { readLogin, readStoreAccess } from '../../store/settings/logins.ts'

/** A pre-approved host has only the fingerprint in the store, which is public and must not serve as a key. */
const SHA1_HEX_LENGTH = 40

export type StoreRead = <T>(operation: (handle: StoreHandle) => Promise<T>) => Promise<T>

/** A client of port 9002. Only a node's netqd presents an identity. */
export interface QueryClient {
  readonly address: string
  readonly node: NodeIdentity | undefined
  readonly readKey?: string
}

/** Decides whether a client is an enrolled node. Every match is confirmed in the store, so none is stale. */
export class NodeRecognizer {
  private readonly read: StoreRead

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
    if (!node) return false
    return (await this.hasValidCredential(node)) || this.hasAddress(node, address)
  }

  private async hasValidCredential({ hostname, credential }: NodeIdentity): Promise<boolean> {
    if (credential === undefined) return false
    const digest = await this.read(({ redis, keys }) => redis.hget(keys.owners, hostname))
    if (digest?.length !== SHA1_HEX_LENGTH) return false
    return timingSafeEqual(Buffer.from(deriveReadCredential(digest, hostname)), Buffer.from(credential))
  }

  /** Redis functions cannot see a client's address, so this is the one that the agent reports. */
  private async hasAddress({ hostname }: NodeIdentity, address: string): Promise<boolean> {
    const [host] = await this.read((store) => readHostIdentities(store, [hostname]))
    const { isKnownByAddress, source } = host!
    return isKnownByAddress && source !== undefined && normalizeIp(source) === address
  }
}
