import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, expect, test } from 'vitest'
import { LabCluster } from '../../../lab/cluster/cluster.ts'
import type { LabServer } from '../../../lab/cluster/server.ts'
import { FakeClocks } from '../../../lab/faults/testbed/clocks.ts'
import { readSecrets } from '../../../src/config/secrets.ts'
import { buildStoreKeys } from '../../../src/store/client/keys.ts'
import { skip } from '../../setup/skip.ts'
import { freshAddresses } from '../../support/addresses.ts'
import { FailoverRig } from '../../support/failover-rig.ts'
import { until } from '../../support/until.ts'

const program = join(import.meta.dirname, '../../../dist/netq.cjs')
const HOUR_S = 3600

let stage: FailoverRig | undefined
afterEach(() => stage?.stop())

async function formed() {
  const folder = mkdtempSync(join(tmpdir(), 't-'))
  const clocks = FakeClocks.create(folder)
  if (!clocks) {
    rmSync(folder, { recursive: true })
    return skip('there is no libfaketime (as root: apt-get install libfaketime)')
  }
  const addresses = freshAddresses()
  const here = new FailoverRig(
    folder,
    new LabCluster(folder, addresses, program, undefined, (ip) => clocks.environment(ip)),
  )
  stage = here
  await here.form()
  const [master] = here.addresses
  const { cluster } = buildStoreKeys(readSecrets(here.getServer(master).paths)!.prefix)
  /** By how much its newest mark is ahead of the right time, in milliseconds. */
  const marked = async () => Number(await here.redis(master, 'HGET', cluster, 'marker-time')) - Date.now()
  return { ground: here, clocks, master, cluster, marked, load: await here.load({ kind: 'agent', count: 2 }) }
}

test('a master whose clock was an hour ahead goes on when it is set back: it marks its copy, and takes changes', async () => {
  const { ground, clocks, master, marked, load } = await formed()
  const takesChanges = async (when: string) => {
    const before = await load.acknowledged()
    await until(`changes are taken ${when}`, async () => (await load.acknowledged()) > before + 20)
  }
  clocks.set(master, HOUR_S)
  await until('it marks its copy an hour ahead', async () => (await marked()) > (HOUR_S * 1000) / 2)
  await takesChanges('an hour ahead')
  clocks.set(master, 0)
  await until('it marks its copy as of now', async () => Math.abs(await marked()) < 10_000)
  // Hosts had used up what they may send until then: they would have to wait for an hour.
  await takesChanges('as of now')
  await ground.expectNothingLost(load)
  // Its Sentinel is in TILT for 30 s after such jumps, and says so.
  expect(await ground.waitUntilHealthy()).toBe(master)
})

test('a master whose clock is set back by two minutes makes no server call an agent rotten', async () => {
  const { ground, clocks, master, cluster, marked, load } = await formed()
  const [, { name }] = ground.cluster.servers as [LabServer, LabServer]
  const before = await load.acknowledged()
  await until('changes are taken', async () => (await load.acknowledged()) > before + 20)
  // As if the cluster had been there for long: before that nobody is called rotten.
  await ground.redis(master, 'HSET', cluster, 'writable-since', '1')
  const seen = new Set<string>()
  const look = async () => {
    const { out } = await ground.cluster.netq(name, 'show', 'agents', 'json')
    for (const { status } of (JSON.parse(out) as { agents: { status: string }[] }).agents) seen.add(status)
  }
  clocks.set(master, -120)
  await until('it marks its copy two minutes behind', async () => {
    await look()
    return (await marked()) < -60_000
  })
  clocks.set(master, 0)
  await until('it marks its copy as of now', async () => {
    await look()
    return Math.abs(await marked()) < 10_000
  })
  expect(seen).not.toContain('Rotten')
  await ground.expectNothingLost(load)
})
