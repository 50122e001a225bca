import { afterEach, beforeEach, expect, test } from 'vitest'
import { createKeyring } from '../../../../src/base/config/keyring.ts'
import { deriveSecrets } from '../../../../src/base/config/secrets.ts'
import {
  activateNextKey,
  addNextKey,
  dropPreviousKey,
} from '../../../../src/cluster/control/act/keyring-changes.ts'
import { applyCredentials, planCredentialChanges } from '../../../../src/cluster/redis/live-credentials.ts'
import { READER_USER, SENTINEL_USER } from '../../../../src/store/client/constants.ts'
import { connect } from '../../../support/connection.ts'
import { startStore } from '../../../support/redis.ts'
import { until } from '../../../support/until.ts'

let store: Awaited<ReturnType<typeof startStore>>
beforeEach(async () => {
  store = await startStore()
})
afterEach(() => store.stop())

test('dropping a key closes remote connections, even after an interrupted attempt, and spares local ones', async () => {
  const { admin, secrets } = store
  const using = activateNextKey(addNextKey(createKeyring(secrets.key), 'cd'.repeat(32), 0))
  await applyCredentials('redis', admin, deriveSecrets(secrets.key, using), false)
  const login = { username: READER_USER, password: secrets.reader }
  const remote = await store.as(login)
  await remote.client('SETNAME', 'flags=U')
  const local = await connect({ path: store.paths.redisSocket, login })
  const dropped = deriveSecrets(secrets.key, dropPreviousKey(using))
  for (const command of (await planCredentialChanges('redis', admin, dropped)).commands)
    await admin.call(...command)
  expect(await remote.ping()).toBe('PONG')

  await applyCredentials('redis', admin, dropped, true)
  await until('the remote connection is closed', () => remote.status === 'end')
  expect(await local.ping().finally(() => local.disconnect())).toBe('PONG')
  expect(await admin.config('GET', 'masterauth')).toEqual(['masterauth', dropped.replica])
})

test('the key prefix gives no access to channel secrets, tokens or the audit log', async () => {
  const { admin, secrets } = store
  const control = `${secrets.prefix}c:`
  const anonymous = await store.as()
  await admin.hset(`${control}settings`, 'text', 'a webhook')
  for (const name of ['settings', 'tokens', 'audit', 'notifications', 'checks', 'limits'])
    await expect(anonymous.hget(control + name, 'text'), name).rejects.toThrow('NOPERM')
  await expect(anonymous.hkeys(`${control}enrolment-tokens`)).rejects.toThrow('NOPERM')
  await expect(anonymous.hset(`${control}cluster`, 'servers', '')).rejects.toThrow('NOPERM')
  expect(await anonymous.hget(`${control}enrolment`, 'choice')).toBeNull()
  expect((await planCredentialChanges('redis', admin, secrets)).commands).toEqual([])
})

/** Sends the transaction with which the Sentinel of Valkey 9.0.0 changes a role. */
async function promoteAsValkey900Sentinel() {
  const sentinel = await store.as({ username: SENTINEL_USER, password: store.secrets.sentinel })
  await store.admin.replicaof('127.0.0.1', 1)
  await sentinel
    .multi()
    .call('FAILOVER', 'ABORT')
    .call('SLAVEOF', 'NO', 'ONE')
    .call('CONFIG', 'REWRITE')
    .exec()
  return (await store.admin.role())[0]
}

test('the Sentinel of Valkey 9.0.0 may promote a replica', async () => {
  expect(await promoteAsValkey900Sentinel()).toBe('master')
})
