import type { Redis } from 'ioredis'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { readLog } from '../../../../lab/verify/read-log.ts'
import { batchLineEncoders, parseBatchPayload } from '../../../../src/protocol/core/batch.ts'
import { PROTOCOL_VERSION } from '../../../../src/protocol/core/version.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import { removeHosts } from '../../../../src/store/settings/remove-hosts.ts'
import { AGENT_SECRET } from '../../../support/acceptance.ts'
import { encodeHeartbeat } from '../../../support/heartbeat.ts'
import { startStore } from '../../../support/redis.ts'

let store: Awaited<ReturnType<typeof startStore>>
let network: Redis
let keys: ReturnType<typeof buildStoreKeys>
beforeEach(async () => {
  store = await startStore()
  network = await store.as()
  keys = buildStoreKeys(store.secrets.prefix)
})
afterEach(() => store.stop())

/** Creates a host with two tables and a full sync in progress. */
async function createHost(name: string): Promise<void> {
  await network.call('FCALL', 'netq_hello', 0, name, 'aa', 'bb', Date.now(), AGENT_SECRET)
  const payload = [
    batchLineEncoders.put('link', 'swp1', '{"mtu":1500}'),
    batchLineEncoders.put('a-made-up-one', 'x', '{}'),
  ]
  const fullSync = [batchLineEncoders.beginSync('route'), batchLineEncoders.syncRow('route', 'r1', '{}')]
  await network.call('FCALL', 'netq_push', 0, name, 'bb', 0, 1, 5, '', [...payload, ...fullSync].join('\n'))
}
/** Backdates the host's last heartbeat. */
async function makeSilent(name: string, ms: number): Promise<void> {
  await store.admin.hset(keys.agent(name), 'seen', Date.now() - ms)
}
const remove = (...hosts: string[]) => removeHosts(store.admin, store.secrets.prefix, 1, hosts)
const listHostKeys = async (name: string) =>
  (await store.admin.keys('*')).filter((key) => key.endsWith(`:${name}`)).sort()

test('removes a silent host with all its keys, logs it, and leaves other hosts alone', async () => {
  await createHost('leaf01')
  await createHost('leaf02')
  await createHost('leaf011')
  const others = await listHostKeys('leaf011')
  await makeSilent('leaf01', 95_000)
  expect(await remove('leaf01', 'leaf02', 'leaf03')).toEqual({ gone: ['leaf01'], heard: ['leaf02'] })
  expect(await listHostKeys('leaf01')).toEqual([])
  expect(await listHostKeys('leaf011')).toEqual(others)
  const reader = await store.reader()
  expect((await reader.agents()).map(({ hostname }) => hostname)).toEqual(['leaf011', 'leaf02'])
  expect(await reader.rows(['link'], ['leaf01'])).toEqual([[]])
  const log = (await readLog(store.admin, keys.log)).filter((entry) => entry.host === 'leaf01')
  expect(log.map(({ seq }) => seq)).toEqual([1, 0])
  expect(parseBatchPayload(log[1]!.text)).toEqual([{ op: 'X', reason: 'decommissioned' }])
})

test('waits longer for a host with a slow heartbeat, and a returning host starts over', async () => {
  await createHost('slow')
  await network.call(
    'FCALL',
    'netq_beat',
    0,
    'slow',
    'bb',
    Date.now(),
    encodeHeartbeat({ heartbeatMs: 60000 }),
  )
  await makeSilent('slow', 170_000)
  expect(await remove('slow')).toEqual({ gone: [], heard: ['slow'] })
  await makeSilent('slow', 185_000)
  expect(await remove('slow')).toEqual({ gone: ['slow'], heard: [] })
  // Batches still in flight are rejected, and the agent must start with a full sync.
  const late = network.call(
    'FCALL',
    'netq_push',
    0,
    'slow',
    'bb',
    1,
    2,
    6,
    '',
    batchLineEncoders.put('link', 'swp1', '{}'),
  )
  await expect(late).rejects.toThrow(/^FOREIGN /)
  expect(await network.call('FCALL', 'netq_hello', 0, 'slow', 'aa', 'cc', Date.now(), AGENT_SECRET)).toEqual([
    'OK',
    '0',
    '',
    '',
    'push',
    '',
    '',
    String(PROTOCOL_VERSION),
    '0 0 0',
  ])
})

test('a network client can neither decommission a host nor forge the log line', async () => {
  await createHost('leaf01')
  await makeSilent('leaf01', 95_000)
  await expect(network.call('FCALL', 'netq_decommission', 0, 'leaf01', 'link')).rejects.toThrow()
  expect(await listHostKeys('leaf01')).not.toEqual([])
  const forged = network.call('FCALL', 'netq_push', 0, 'leaf01', 'bb', 1, 2, 6, '', 'X\tdecommissioned')
  expect(((await forged) as string[]).slice(0, 2)).toEqual(['REFUSED', '1'])
})
