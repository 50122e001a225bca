import { createHash, randomBytes } from 'node:crypto'
import type { Redis } from 'ioredis'
import type { ApiToken } from '../../model/settings/api-token.ts'
import {
  ENROLLMENT_MODES,
  type EnrollmentEdit,
  type EnrollmentMode,
  type EnrollmentOutcome,
} from '../../model/settings/enrollment.ts'
import type { StoreHandle } from '../client/local-connection.ts'
import { waitForReplicaAck } from '../client/replication.ts'

/** Generates an enrollment token from 32 random bytes. */
export const generateEnrollmentToken = () => `enrol_${randomBytes(32).toString('base64url')}`

/** Computes the digest that is stored. SHA-1 is the only hash available to Redis functions. */
export const hashEnrollmentToken = (token: string) => createHash('sha1').update(token).digest('hex')

/** Reads the enrollment mode and the metadata of the enrollment tokens. */
export async function readEnrollmentSettings({
  redis,
  keys,
}: StoreHandle): Promise<{ choice: EnrollmentMode; tokens: ApiToken[] }> {
  const [storedMode, tokens] = await Promise.all([
    redis.hget(keys.enrolment, 'choice'),
    redis.hvals(keys.enrolmentTokens),
  ])
  const choice = ENROLLMENT_MODES.find((mode) => mode === storedMode) ?? 'open'
  return { choice, tokens: tokens.map((text) => JSON.parse(text) as ApiToken) }
}

/** Applies an edit on the master and, with HA on, waits for a replica. Rejects if none acknowledges it. */
export async function applyEnrollmentEdit(
  redis: Redis,
  clusterSize: number,
  edit: EnrollmentEdit,
): Promise<EnrollmentOutcome> {
  const outcome = await runEnrollmentEdit(redis, edit)
  if (!(await waitForReplicaAck(redis, clusterSize)))
    throw new Error(
      'no replica acknowledged the change within 1 s, so it may not have been saved. To check, run: netq config ts show enrollment',
    )
  return outcome
}

async function runEnrollmentEdit(redis: Redis, edit: EnrollmentEdit): Promise<EnrollmentOutcome> {
  const call = async (name: string, ...args: string[]) => String(await redis.call('FCALL', name, 0, ...args))
  const editToken = async (...args: string[]) => {
    const outcome = await call('netq_token', 'enrolment-tokens', ...args)
    return { outcome: outcome as EnrollmentOutcome['outcome'], changed: [] }
  }
  if (edit.do === 'add') return editToken('add', edit.token.name, edit.digest, JSON.stringify(edit.token))
  if (edit.do === 'del') return editToken('del', edit.name)
  if (edit.do === 'choose') {
    await call('netq_enrolment', edit.choice)
    return { outcome: 'OK', changed: [] }
  }
  const changed: string[] = []
  for (const { host, digest } of edit.agents)
    if ((await call('netq_accept', host, digest)) !== 'OK') changed.push(host)
  return { outcome: 'OK', changed }
}
