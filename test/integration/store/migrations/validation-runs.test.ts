import { expect, onTestFinished, test } from 'vitest'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import { migrateStore } from '../../../../src/store/migrate-store.ts'
import { readVerdictState } from '../../../../src/store/read/verdicts.ts'
import { startStore } from '../../../support/redis.ts'

test('retires the runs of validations through the log, and keeps the start of a failure', async () => {
  const store = await startStore()
  onTestFinished(() => store.stop())
  const { prefix } = store.secrets
  const keys = buildStoreKeys(prefix)
  await store.admin.hset(keys.cluster, { id: '', format: '1' })
  const passed = {
    check: 'bgp',
    every: 60_000,
    at: 9000,
    verdict: 'passed',
    judged: 2,
    failed: 0,
    unknown: 0,
  }
  const failed = { ...passed, verdict: 'failed', failed: 1, since: 5000 }
  const runs = Object.entries({ bgp: passed, peering: failed, recorded: failed })
  for (const [name, run] of runs)
    await store.admin.hset(keys.observed, `cluster\tcluster\tvalidation ${name}`, JSON.stringify(run))
  // A new server has evaluated the checks during the rolling upgrade.
  const record = JSON.stringify({ ...failed, at: 9500, since: 9500 })
  await store.admin.hset(keys.observed, 'cluster\tcluster-verdicts\tverdict validation recorded', record)
  await migrateStore(store.admin, prefix, store.secrets.secretsKey)

  const { records } = await readVerdictState({ redis: store.admin, keys })
  expect(Object.fromEntries(records)).toEqual({
    'validation peering': failed,
    'validation recorded': { ...failed, at: 9500 },
  })
  expect(await store.admin.hlen(keys.observed)).toBe(2)
  const logged = (await store.admin.xrange(keys.log, '-', '+')).flatMap(([, fields]) => fields)
  for (const [name] of runs) expect(logged).toContain(`D\tcluster\tvalidation ${name}`)
})
