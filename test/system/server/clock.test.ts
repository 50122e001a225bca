import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, expect, test } from 'vitest'
import { LabCluster } from '../../../lab/cluster/cluster.ts'
import type { LabServer } from '../../../lab/cluster/server.ts'
import { FakeClocks } from '../../../lab/faults/testbed/clocks.ts'
import { readSecrets } from '../../../src/base/config/secrets.ts'
import { buildStoreKeys } from '../../../src/store/client/keys.ts'
import { skip } from '../../setup/skip.ts'
import { freshAddresses } from '../../support/addresses.ts'
import { FailoverRig } from '../../support/failover-rig.ts'
import { until } from '../../support/until.ts'

const program = join(import.meta.dirname, '../../../dist/netq.cjs')
const HOUR_S = 3600

let currentRig: FailoverRig | undefined
afterEach(() => currentRig?.stop())

async function formed() {
  const directory = mkdtempSync(join(tmpdir(), 't-'))
  const clocks = FakeClocks.create(directory)
  if (!clocks) {
    rmSync(directory, { recursive: true })
    return skip('there is no libfaketime (as root: apt-get install libfaketime)')
  }
  const addresses = freshAddresses()
  const newRig = new FailoverRig(
    directory,
    new LabCluster(directory, addresses, program, undefined, (ip) => clocks.environment(ip)),
  )
  currentRig = newRig
  await newRig.form()
  const [master] = newRig.addresses
  const { cluster } = buildStoreKeys(readSecrets(newRig.getServer(master).paths)!.prefix)
  /** Returns how far the master's newest heartbeat is ahead of real time, in milliseconds. */
  const heartbeatOffsetMs = async () =>
    Number(await newRig.redis(master, 'HGET', cluster, 'marker-time')) - Date.now()
  return {
    ground: newRig,
    clocks,
    master,
    cluster,
    marked: heartbeatOffsetMs,
    load: await newRig.load({ kind: 'agent', count: 2 }),
  }
}

test('a master keeps writing heartbeats and accepting changes when its clock is set back by an hour', async () => {
  const { ground: rig, clocks, master, marked: heartbeatOffsetMs, load } = await formed()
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

test("setting the master's clock back by two minutes does not make agents Rotten", async () => {
  const { ground: rig, clocks, master, cluster, marked: heartbeatOffsetMs, load } = await formed()
  const [, { name }] = rig.cluster.servers as [LabServer, LabServer]
  const before = await load.acknowledged()
  await until('changes are accepted', async () => (await load.acknowledged()) > before + 20)
  // Pretend that the cluster is old; a new one marks no agent Rotten.
  await rig.redis(master, 'HSET', cluster, 'writable-since', '1')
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
  await rig.expectNothingLost(load)
})
