import { createHash, randomBytes } from 'node:crypto'
import type { Redis } from 'ioredis'
import type { ApiToken, TokenEdit, TokenOutcome } from '../../model/settings/api-token.ts'
import type { StoreHandle } from '../client/local-connection.ts'
import { waitForReplicaAck } from '../client/replication.ts'

const API_TOKEN_PATTERN = /^netq_[\w-]{43}$/

/** A token that nobody can guess: 32 bytes by chance. */
export const generateApiToken = () => `netq_${randomBytes(32).toString('base64url')}`

/**
 * What the servers keep of a token. No salt and no slow hash, as for passwords: there are 2^256 of them, and
 * nobody chose it.
 */
export const hashApiToken = (token: string) => createHash('sha256').update(token).digest('hex')

/**
 * The token as this copy has it; undefined: it is none, or it was deleted. Rejects if Redis does not answer.
 */
export async function readApiToken(
  { redis, keys }: StoreHandle,
  token: string,
): Promise<ApiToken | undefined> {
  // It is looked up by its digest: how long that takes says nothing of it.
  const text = API_TOKEN_PATTERN.test(token) ? await redis.hget(keys.tokens, hashApiToken(token)) : null
  return text === null ? undefined : (JSON.parse(text) as ApiToken)
}

/** All, without what would let anybody in. */
export async function readApiTokens({ redis, keys }: StoreHandle): Promise<ApiToken[]> {
  return (await redis.hvals(keys.tokens)).map((text) => JSON.parse(text) as ApiToken)
}

/**
 * Carries out an edit on the master, and returns once a replica has it, where there are any. Rejects if that
 * cannot be proven.
 */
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

/** How each kind is shown. */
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
    // It has no text to hide: it is found by its name.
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
