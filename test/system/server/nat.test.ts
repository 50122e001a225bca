import { execFileSync } from 'node:child_process'
import { expect, test } from 'vitest'
import { getPrivateNetwork } from '../../../lab/cluster/nat.ts'
import { AGENTS_ADDRESS } from '../../../lab/cluster/netns.ts'
import { SENTINEL_MASTER_NAME } from '../../../src/store/client/constants.ts'
import { network, rig, useSharedNamespacedRig } from '../../support/failover-rig-hooks.ts'
import { until } from '../../support/until.ts'

const { gateway, server: privateAddress } = getPrivateNetwork(AGENTS_ADDRESS)
const BIND_ADDRESSES: Record<string, string> = {
  '10.99.1.5': '0.0.0.0',
  '10.99.1.6': privateAddress,
  '10.99.1.7': '::',
}

// All three servers have the same private address. ts01 has no hairpin NAT, and ts03 sees only its gateway.
useSharedNamespacedRig({ nat: ['one-to-one', 'published', 'masqueraded'] }, (address) => ({
  NETQ_BIND_ADDRESS: BIND_ADDRESSES[address],
}))

function runOn(address: string, ...argv: string[]): string {
  const [command = '', ...args] = [...network.inside(address), ...argv]
  return execFileSync(command, args, { encoding: 'utf8' })
}

test('servers behind NAT form a cluster under their announced addresses', async () => {
  expect(await rig.waitForRoles()).toEqual(rig.addresses)
  const replication = await rig.redis(rig.addresses[0], 'INFO', 'replication')
  expect(replication.match(/(?<=ip=)[\d.]+/g)?.sort()).toEqual(rig.addresses.slice(1))
  for (const address of rig.addresses)
    expect(await rig.sentinel(address, 'SENTINEL', 'CKQUORUM', SENTINEL_MASTER_NAME)).toMatch(/^OK 3 usable/)
})

test('the address from which the peers arrive is exempt from rate limits', async () => {
  const [first, , masqueraded] = rig.addresses
  const listExempt = (address: string) =>
    runOn(address, 'nft', 'list', 'set', 'ip', `netq_${address}`, 'exempt').match(/\d+(\.\d+){3}\b/g)
  await until('the gateway is exempt', async () => listExempt(masqueraded)?.includes(gateway) === true)
  expect(listExempt(first)).toContain(privateAddress)
  expect(listExempt(first)).not.toContain(gateway)
})

test('an agent outside loses nothing when the master is killed, and the master returns', async () => {
  const [master, ...replicas] = rig.addresses
  const load = await rig.load({ kind: 'agent', count: 1, replicas: 1 })
  await rig.getServer(master).kill()
  await rig.waitForPromotion(...replicas)
  await rig.load({ kind: 'agent', count: 1, replicas: 1 })
  await rig.getServer(master).restart()
  await rig.waitForRoles()
  await rig.expectNothingLost(load)
})
