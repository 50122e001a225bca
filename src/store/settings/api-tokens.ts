import { createHash, randomBytes } from 'node:crypto'
import type { Redis } from 'ioredis'
import type { ApiToken, TokenEdit, TokenOutcome } from '../../model/settings/api-token.ts'
import type { StoreHandle } from '../client/local-connection.ts'
import { waitForReplicaAck } from '../client/replication.ts'

const API_TOKEN_PATTERN = /^netq_[\w-]{43}$/

/** Generates an API token from 32 random bytes. */
export const generateApiToken = () => `netq_${randomBytes(32).toString('base64url')}`

/**
 * Computes the digest that the servers store instead of the token. A random 256-bit token needs neither a
 * salt nor a slow hash.
 */
export const hashApiToken = (token: string) => createHash('sha256').update(token).digest('hex')

/** Looks up a token in the local replica. Resolves to undefined if it is invalid or was deleted. */
export async function readApiToken(
  { redis, keys }: StoreHandle,
  token: string,
): Promise<ApiToken | undefined> {
  // The lookup is by digest, so its timing reveals nothing about the token.
  const text = API_TOKEN_PATTERN.test(token) ? await redis.hget(keys.tokens, hashApiToken(token)) : null
  return text === null ? undefined : (JSON.parse(text) as ApiToken)
}

/** Reads the metadata of all API tokens. The tokens themselves are not stored. */
export async function readApiTokens({ redis, keys }: StoreHandle): Promise<ApiToken[]> {
  return (await redis.hvals(keys.tokens)).map((text) => JSON.parse(text) as ApiToken)
}

/** Applies an edit on the master and, with HA on, waits for a replica. Rejects if none acknowledges it. */
export async function applySettingEdit(
  redis: Redis,
  clusterSize: number,
  edit: TokenEdit,
): Promise<TokenOutcome> {
  const [kind, ...args] = argumentsOf(edit)
  const outcome = (await redis.call('FCALL', 'netq_token', 0, kind, ...args)) as TokenOutcome
  if (!(await waitForReplicaAck(redis, clusterSize)))
    throw new Error(
      `no replica acknowledged the change within 1 s, so it may not have been saved. To check, run: netq config ts show ${SHOWN[kind]}`,
    )
  return outcome
}

const SHOWN = {
  ...{ tokens: 'api-token', moments: 'snapshot' },
  ...{ suppressions: 'suppression', validations: 'validation', checks: 'checks' },
} as const

function argumentsOf(edit: TokenEdit): [kind: keyof typeof SHOWN, ...args: string[]] {
  switch (edit.do) {
    case 'add':
      return ['tokens', 'add', edit.token.name, edit.digest, JSON.stringify(edit.token)]
    case 'del':
      return ['tokens', 'del', edit.name]
    case 'add-moment':
      return ['moments', 'add', edit.moment.name, edit.moment.name, JSON.stringify(edit.moment)]
    case 'del-moment':
      return ['moments', 'del', edit.name]
    case 'add-suppression': {
      const { name } = edit.suppression
      return ['suppressions', 'add', name, name, JSON.stringify(edit.suppression)]
    }
    case 'del-suppression':
      return ['suppressions', 'del', edit.name]
    case 'add-validation': {
      const { name } = edit.validation
      return ['validations', 'add', name, name, JSON.stringify(edit.validation)]
    }
    case 'del-validation':
      return ['validations', 'del', edit.name]
    case 'set-basis':
      return ['checks', 'set', edit.name, edit.text]
  }
}
