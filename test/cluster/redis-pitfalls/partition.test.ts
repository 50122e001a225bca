import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { AGENTS_ADDRESS } from '../../../lab/cluster/netns.ts'
import { resolvePaths } from '../../../src/base/platform/paths.ts'
import type { AgentStatusFile } from '../../../src/protocol/cluster/local-api.ts'
import { SENTINEL_MASTER_NAME } from '../../../src/store/client/constants.ts'
import { network, rig, useSharedNamespacedRig } from '../../support/failover-rig-hooks.ts'
import { until } from '../../support/until.ts'

useSharedNamespacedRig()

test('agents detect a silent master, report the problem, and move to the next master', async () => {
  const [a, b, c] = await rig.waitForRoles()
  const load = await rig.load({ kind: 'agent', count: 3 })
  const { agentStatus } = resolvePaths(join(rig.cluster.folder, 'load', 'agent1'))
  const status = () => JSON.parse(readFileSync(agentStatus, 'utf8')) as AgentStatusFile

  network.partition(AGENTS_ADDRESS, a)
  await until('the agent says that it lost its master', () => {
    const { state, sentence } = status()
    return state === 'searching' && sentence.startsWith('no writable server: ') && sentence.includes(a)
  })
  expect(await rig.isMaster(a)).toBe(true)
  let since = Date.now()
  network.heal()
  await until('it is acknowledged again', () => load.acknowledgedSince(since))

  since = Date.now()
  network.isolate(a)
  await rig.waitForPromotion(b, c)
  await until('the next master acknowledges', () => load.acknowledgedSince(since + 1000))
  expect(await load.longestGap(since, Date.now())).toBeLessThan(10_000)
  await until('the agent names it', () => [b, c].includes(status().master ?? ''))
  network.heal()
  await rig.waitUntilHealthy()
  await rig.expectNothingLost(load)
  // Thousands of agents may search at once, so each disconnects from the Sentinels once it has a master. A
  // close during the partition arrives seconds later, with the kernel's next retransmission.
  for (const address of rig.addresses)
    await until(`no agent is connected to the Sentinel of ${address}`, async () => {
      const clients = String(await rig.sentinel(address, 'CLIENT', 'LIST'))
      return !clients.includes(`addr=${AGENTS_ADDRESS}:`)
    })
})

test('the replica with all the data is promoted', async () => {
  const [a, b, c] = await rig.waitForRoles()
  const load = await rig.load({ kind: 'agent', count: 3 })
  network.partition(a, b)
  const behind = await load.acknowledged()
  await until('ts02 lacks changes', async () => (await load.acknowledged()) > behind + 100)
  await rig.getServer(a).kill()
  // Heal only afterwards, or the dead master's kernel would still deliver the missing data.
  expect(await rig.waitForPromotion(b, c)).toBe(c)
  network.heal()
  await rig.getServer(a).start()
  await rig.waitUntilHealthy()
  await rig.expectNothingLost(load)
})

test('a master partitioned together with its agents acknowledges nothing, and nothing is lost', async () => {
  const [a, b, c] = await rig.waitForRoles()
  const load = await rig.load({ kind: 'agent', count: 3 })
  cutOff(a, b, c)
  const cut = Date.now()
  const master = await rig.waitForPromotion(b, c)
  await until('the old master is alone for long', () => Date.now() - cut > 5000)
  // Writes in flight at the time of the partition may still have been acknowledged.
  expect(await load.acknowledgedSince(cut + 1000)).toBe(false)
  network.heal()
  expect(await rig.waitUntilHealthy()).toBe(master)
  await rig.expectNothingLost(load)
})

test('unprotected: writers that do not wait for a replica lose what a partitioned master accepted', async () => {
  const [a, b, c] = await rig.waitForRoles()
  const load = await rig.load({ kind: 'plain', count: 3 })
  cutOff(a, b, c)
  const master = await rig.waitForPromotion(b, c)
  network.heal()
  await rig.waitUntilHealthy()
  await load.quiet()
  expect((await load.check(rig.getServer(master))).lost).toBeGreaterThan(0)
})

test('unprotected: a replica priority promotes the replica that lacks acknowledged writes', async () => {
  const [a, b, c] = await rig.waitForRoles()
  const load = await rig.load({ kind: 'plain', count: 3, replicas: 1 })
  // The writers need the control loops to log in for the first time.
  await load.quiet()
  // The control loops would reset the priorities.
  for (const { services } of rig.cluster.servers) await services.stop('cts-auth')
  await rig.redis(b, 'CONFIG', 'SET', 'replica-priority', '1')
  await until('the Sentinels know the priority', async () => {
    const known = await Promise.all(
      [b, c].map((ip) => rig.sentinel(ip, 'SENTINEL', 'REPLICAS', SENTINEL_MASTER_NAME)),
    )
    return known.every((replicas) => /^slave-priority\n1$/m.test(replicas))
  })
  await load.resume()
  await load.waitForWrites()
  network.partition(a, b)
  const behind = await load.acknowledged()
  await until('ts02 lacks changes', async () => (await load.acknowledged()) > behind + 100)
  await rig.getServer(a).kill()
  expect(await rig.waitForPromotion(b, c)).toBe(b)
  network.heal()
  await load.quiet()
  expect((await load.check(rig.getServer(b))).lost).toBeGreaterThan(0)
})

/** Partitions the master and the agents from both replicas. */
function cutOff(master: string, ...replicas: string[]): void {
  for (const replica of replicas) {
    network.partition(master, replica)
    network.partition(AGENTS_ADDRESS, replica)
  }
}
