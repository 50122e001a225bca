import { hash } from 'node:crypto'
import type { NodeIdentity } from '../../access/definitions/read-access.ts'
import type { StoreHandle } from '../../store/client/local-connection.ts'
import { readLogin } from '../../store/settings/logins.ts'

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
  async isEnrolled({ node, readKey = '' }: QueryClient): Promise<boolean> {
    const login = node && (await this.read((store) => readLogin(store, node.hostname)))
    return login !== undefined && login.readKeyHash === hash('sha256', readKey)
  }
}
