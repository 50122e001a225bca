import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { SPARE_ADDRESS } from '../../../lab/cluster/netns.ts'
import { LabServer } from '../../../lab/cluster/server.ts'
import type { FailoverRig } from '../../support/failover-rig.ts'
import { createNamespacedRig, network } from '../../support/failover-rig-hooks.ts'
import { expectAccurateResult } from '../../support/interrupted.ts'
import { whenLogged } from '../../support/triggers.ts'
import { until } from '../../support/until.ts'

/** For how long the network is cut, in milliseconds. */
const CUT_MS = 15_000

/**
 * Cuts two off from each other when this is logged, and heals that after a while; resolves when it is healed.
 */
function cutWhen(on: LabServer, pattern: RegExp, a: string, b: string): Promise<void> {
  let cut = 0
  const forget = whenLogged(on, pattern, () => {
    network.partition(a, b)
    cut = Date.now()
  })
  return until(`${pattern} is logged, and the cut is over`, () => cut > 0 && Date.now() - cut > CUT_MS)
    .then(() => network.heal())
    .finally(forget)
}

/** The list that a server has, and that nothing is asked for there any more. */
function listOn(ground: FailoverRig, address: string): string {
  const { desired, proposal } = JSON.parse(
    readFileSync(ground.getServer(address).paths.clusterState, 'utf8'),
  ) as {
    desired?: { order: string[] }
    proposal?: object
  }
  return proposal ? 'a change is under way' : (desired?.order.join(' ') ?? '')
}

// Both are steps, and who does a step always logs it. What the other one waits for meanwhile is logged only
// if it looks in time: "waiting for the successor" was passed over in one run of four.
test.each([
  ['the successor prepares', 1, /prioritize: .* next master/],
  ['the master hands over', 0, /switch-over: /],
])(
  'a change of master whose two servers are cut off from each other when %s ends in one of two states',
  async (_, who, moment) => {
    const ground = await createNamespacedRig()
    const [a, b, c] = ground.addresses
    const load = await ground.load({ kind: 'agent', count: 3 })
    const healed = cutWhen(ground.getServer(ground.addresses[who]!), moment, a, b)
    const change = ground.add('ts03', [b, a, c])
    await healed
    const { out } = await change
    const master = await ground.waitUntilHealthy()
    await until('all three have one list', () => {
      return new Set(ground.addresses.map((ip) => listOn(ground, ip))).size === 1
    })
    const order = listOn(ground, a)
    expect([`${a} ${b} ${c}`, `${b} ${a} ${c}`]).toContain(order)
    expectAccurateResult(out, { master, order })
    if (/Nothing was changed/.test(out)) expect(order).toBe(`${a} ${b} ${c}`)
    await ground.expectNothingLost(load)
  },
)

test('a replacement whose new server is cut off from the master is made once the network is whole', async () => {
  const ground = await createNamespacedRig()
  const [a, b, c] = ground.addresses
  const load = await ground.load({ kind: 'agent', count: 3 })
  const { cluster } = ground
  cluster.add(
    new LabServer('ts04', SPARE_ADDRESS, join(cluster.folder, 'ts04'), network.inside(SPARE_ADDRESS)),
  )
  await cluster.start()
  const wanted = [a, b, SPARE_ADDRESS]
  await until('the new server is told', async () => (await ground.add('ts04', wanted)).status === 0)
  const healed = cutWhen(ground.getServer(a), /commit: /, a, SPARE_ADDRESS)
  const change = ground.add('ts02', wanted)
  await healed
  const { out, status } = await change
  expect(out).toContain(`${a} is the master, ${b} and ${SPARE_ADDRESS} are its replicas; all three agree.`)
  expect(status).toBe(0)
  await until('the replaced server is a single one', async () => {
    return (await ground.showServers('ts03')).join() === `${c} master ${c} ok`
  })
  const [replaced] = cluster.servers.splice(2, 1)
  expect(await ground.waitUntilHealthy()).toBe(a)
  await ground.expectNothingLost(load)
  cluster.add(replaced!)
})
