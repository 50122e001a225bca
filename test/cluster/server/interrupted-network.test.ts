import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { SPARE_ADDRESS } from '../../../lab/cluster/netns.ts'
import { LabServer } from '../../../lab/cluster/server.ts'
import { atBreakpoint, enableBreakpoints } from '../../support/breakpoint.ts'
import { network, rig, useSharedNamespacedRig } from '../../support/failover-rig-hooks.ts'
import { expectAccurateResult } from '../../support/interrupted.ts'
import { until } from '../../support/until.ts'

const PARTITION_MS = 15_000

enableBreakpoints()
useSharedNamespacedRig()

/** Partitions two servers exactly when the pattern is logged. Resolves after the partition has healed. */
async function partitionWhenLogged(on: LabServer, pattern: RegExp, a: string, b: string): Promise<void> {
  await atBreakpoint(on, pattern, () => network.partition(a, b))
  const partitionedAt = Date.now()
  await until('the partition has lasted long enough', () => Date.now() - partitionedAt > PARTITION_MS)
  network.heal()
}

/** Returns a server's list, or a placeholder while it has a pending change. */
function readServerList(address: string): string {
  const { desired, proposal } = JSON.parse(
    readFileSync(rig.getServer(address).paths.clusterState, 'utf8'),
  ) as {
    desired?: { order: string[] }
    proposal?: object
  }
  return proposal ? 'a change is under way' : (desired?.order.join(' ') ?? '')
}

// test/unit/cluster/control/interruptions.test.ts cuts the network at every other step.
test('a switchover either completes or is abandoned if its servers are partitioned as it starts', async () => {
  const [a, b, c] = rig.addresses
  const load = await rig.load({ kind: 'agent', count: 3 })
  const healed = partitionWhenLogged(rig.getServer(a), /switch-over: /, a, b)
  const change = rig.add('ts03', [b, a, c])
  await healed
  const { out } = await change
  const master = await rig.waitUntilHealthy()
  await until('all three have one list', () => {
    return new Set(rig.addresses.map((ip) => readServerList(ip))).size === 1
  })
  const order = readServerList(a)
  expect([`${a} ${b} ${c}`, `${b} ${a} ${c}`]).toContain(order)
  expectAccurateResult(out, { master, order })
  if (/Nothing was changed/.test(out)) expect(order).toBe(`${a} ${b} ${c}`)
  await rig.expectNothingLost(load)
})

test('a replacement completes after a partition between the new server and the master heals', async () => {
  const [a, b, c] = await rig.waitForRoles()
  const load = await rig.load({ kind: 'agent', count: 3 })
  const { cluster } = rig
  const fresh = new LabServer(
    'ts04',
    SPARE_ADDRESS,
    join(cluster.folder, 'ts04'),
    network.inside(SPARE_ADDRESS),
  )
  fresh.startsNetqdOnDemand = true
  cluster.add(fresh)
  await cluster.start()
  const wanted = [a, b, SPARE_ADDRESS]
  await until('the new server is configured', async () => (await rig.add('ts04', wanted)).status === 0)
  const healed = partitionWhenLogged(rig.getServer(a), /commit: /, a, SPARE_ADDRESS)
  const change = rig.add(rig.getServer(b).name, wanted)
  await healed
  const { out, status } = await change
  expect(out).toContain(`${a} is the master, ${b} and ${SPARE_ADDRESS} are its replicas; all three agree.`)
  expect(status).toBe(0)
  const replaced = rig.getServer(c)
  await until('the replaced server is standalone', async () => {
    return (await rig.showServers(replaced.name)).join() === `${c} master ${c} ok`
  })
  await replaced.kill()
  cluster.servers.splice(cluster.servers.indexOf(replaced), 1)
  expect(await rig.waitUntilHealthy()).toBe(a)
  await rig.expectNothingLost(load)
})
