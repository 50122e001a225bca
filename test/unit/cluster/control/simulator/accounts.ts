import { createHash } from 'node:crypto'
import type { ClusterSecrets } from '../../../../../src/base/config/secrets.ts'
import { listPasswordHashes } from '../../../../../src/cluster/redis/acl.ts'
import {
  NOTIFIER_USER,
  READER_USER,
  REPLICA_USER,
  SENTINEL_USER,
} from '../../../../../src/store/client/constants.ts'

/** A password that a Redis or Sentinel sends. */
export interface Password {
  readonly text: string
  readonly hash: string
}

export const toPassword = (text: string): Password => ({
  text,
  hash: createHash('sha256').update(text).digest('hex'),
})

const USERS = {
  [READER_USER]: 'reader',
  [NOTIFIER_USER]: 'notifier',
  [REPLICA_USER]: 'replica',
  [SENTINEL_USER]: 'sentinel',
} as const

/** The password hashes that a Redis or Sentinel accepts. */
export class ModelAccounts {
  private readonly hashes: Record<string, readonly string[]> = {}

  constructor(secrets: ClusterSecrets) {
    for (const name of Object.values(USERS)) this.hashes[name] = listPasswordHashes(secrets, name)
  }

  get replica(): readonly string[] {
    return this.hashes.replica!
  }

  get sentinel(): readonly string[] {
    return this.hashes.sentinel!
  }

  get(user: string): readonly string[] {
    return this.hashes[USERS[user as keyof typeof USERS]] ?? []
  }

  set(user: string, hashes: readonly string[]): void {
    this.hashes[USERS[user as keyof typeof USERS]] = hashes
  }
}
