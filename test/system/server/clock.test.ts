import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { LabCluster } from '../../../lab/cluster/cluster.ts'
import { FakeClocks } from '../../../lab/faults/testbed/clocks.ts'
import { readSecrets } from '../../../src/base/config/secrets.ts'
import { buildStoreKeys } from '../../../src/store/client/keys.ts'
import { skip } from '../../setup/skip.ts'
import { freshAddresses } from '../../support/addresses.ts'
import { FailoverRig } from '../../support/failover-rig.ts'
import { useSharedFixture } from '../../support/shared-fixture.ts'
import { until } from '../../support/until.ts'

const program = join(import.meta.dirname, '../../../dist/netq.cjs')
const HOUR_S = 3600
const LOAD = { kind: 'agent', count: 2 } as const

let rig: FailoverRig
let clocks: FakeClocks
let master: string
let clusterKey: string

useSharedFixture({
  start: async () => {
    const directory = mkdtempSync(join(tmpdir(), 't-'))
    const created = FakeClocks.create(directory)
    if (!created) {
      rmSync(directory, { recursive: true })
      return skip('there is no libfaketime (as root: apt-get install libfaketime)')
    }
    clocks = created
    const cluster = new LabCluster(directory, freshAddresses(), program, undefined, (ip) =>
      clocks.environment(ip),
    )
    rig = new FailoverRig(directory, cluster)
    await rig.form()
    master = rig.addresses[0]
    clusterKey = buildStoreKeys(readSecrets(rig.getServer(master).paths)!.prefix).cluster
  },
  stop: async () => rig?.stop(),
})

/** Returns how far the master's newest heartbeat is ahead of real time, in milliseconds. */
const heartbeatOffsetMs = async () =>
  Number(await rig.redis(master, 'HGET', clusterKey, 'marker-time')) - Date.now()

test("setting the master's clock back by two minutes does not make agents Rotten", async () => {
  const load = await rig.load(LOAD)
  const { name, services } = rig.cluster.getServer('ts02')
  const before = await load.acknowledged()
  await until('changes are accepted', async () => (await load.acknowledged()) > before + 20)
  // Pretend that the cluster is old; a new one marks no agent Rotten.
  await rig.redis(master, 'HSET', clusterKey, 'writable-since', '1')
  const seen = new Set<string>()
  const collectStatuses = async () => {
    const { out } = await rig.cluster.netq(name, 'show', 'agents', 'json')
    for (const { status } of (JSON.parse(out) as { agents: { status: string }[] }).agents) seen.add(status)
  }
  clocks.set(master, -120)
  await until('the heartbeat is two minutes behind', async () => {
    await collectStatuses()
    return (await heartbeatOffsetMs()) < -60_000
  })
  clocks.set(master, 0)
  await until('the heartbeat shows the real time', async () => {
    await collectStatuses()
    return Math.abs(await heartbeatOffsetMs()) < 10_000
  })
  expect(seen).not.toContain('Rotten')
  await services.stop('netqd')
  await rig.expectNothingLost(load)
})

test('a master keeps writing heartbeats and accepting changes when its clock is set back by an hour', async () => {
  const load = await rig.load(LOAD)
  const expectChangesAccepted = async (when: string) => {
    const before = await load.acknowledged()
    await until(`changes are accepted ${when}`, async () => (await load.acknowledged()) > before + 20)
  }
  clocks.set(master, HOUR_S)
  await until('the heartbeat is an hour ahead', async () => (await heartbeatOffsetMs()) > (HOUR_S * 1000) / 2)
  await expectChangesAccepted('an hour ahead')
  clocks.set(master, 0)
  await until('the heartbeat shows the real time', async () => Math.abs(await heartbeatOffsetMs()) < 10_000)
  // Rate limits consumed in the "future" must not block the hosts for an hour.
  await expectChangesAccepted('at the real time')
  await rig.expectNothingLost(load)
  // The clock jumps put its Sentinel in TILT for 30 s.
  expect(await rig.waitUntilHealthy()).toBe(master)
})
