import { execFileSync } from 'node:child_process'
import { expect, onTestFinished, test } from 'vitest'
import { getPrivateNetwork } from '../../../lab/cluster/nat.ts'
import { AGENTS_ADDRESS, findNetworkBlocker, type LabNetwork } from '../../../lab/cluster/netns.ts'
import { replaceFile } from '../../../src/base/platform/files.ts'
import { SENTINEL_MASTER_NAME } from '../../../src/store/client/constants.ts'
import { skip } from '../../setup/skip.ts'
import { FailoverRig } from '../../support/failover-rig.ts'
import { useSharedFixture } from '../../support/shared-fixture.ts'
import { until } from '../../support/until.ts'

const { gateway, server: privateAddress } = getPrivateNetwork(AGENTS_ADDRESS)
const BIND_ADDRESSES = ['0.0.0.0', privateAddress, '::']

let rig: FailoverRig
let network: LabNetwork

// All three servers have the same private address. ts01 has no hairpin NAT, and ts03 sees only its gateway.
useSharedFixture({
  start: async () => {
    const blocker = findNetworkBlocker()
    if (blocker !== undefined) skip(blocker)
    const layout = { nat: ['one-to-one', 'published', 'masqueraded'] } as const
    ;({ rig, network } = FailoverRig.inNamespaces(layout, () => ({ NETQ_ADDRESS: '' })))
    for (const [i, { address, paths }] of rig.cluster.servers.entries())
      replaceFile(paths.serverDefaults, `NETQ_ADDRESS=${address}\nNETQ_BIND_ADDRESS=${BIND_ADDRESSES[i]}\n`)
    await rig.form()
  },
  stop: async () => rig?.stop(),
})

function runOn(address: string, ...argv: string[]): string {
  const [command = '', ...args] = [...network.inside(address), ...argv]
  return execFileSync(command, args, { encoding: 'utf8' })
}

test('servers behind NAT form a cluster under their announced addresses', async () => {
  expect(await rig.waitForRoles()).toEqual(rig.addresses)
  const replication = await rig.redis(rig.addresses[0], 'INFO', 'replication')
  expect(replication.match(/(?<=ip=)[\d.]+/g)?.sort()).toEqual(rig.addresses.slice(1))
  for (const address of rig.addresses)
    await expect
      .poll(() => rig.sentinel(address, 'SENTINEL', 'CKQUORUM', SENTINEL_MASTER_NAME))
      .toMatch(/^OK 3 usable/)
})

test('the address from which the peers arrive is exempt from rate limits', async () => {
  const [first, , masqueraded] = rig.addresses
  const listExempt = (address: string) =>
    runOn(address, 'nft', 'list', 'set', 'ip', `netq_${address}`, 'exempt').match(/\d+(\.\d+){3}\b/g)
  await until('the gateway is exempt', async () => listExempt(masqueraded)?.includes(gateway) === true)
  expect(listExempt(first)).toContain(privateAddress)
  expect(listExempt(first)).not.toContain(gateway)
})

test("the master's own agent reaches it at the announced address without hairpin NAT", async () => {
  const { name, address, paths, services } = rig.cluster.getServer('ts01')
  replaceFile(paths.netqConfig, `netq-agent:\n  servers: [${rig.addresses.join(', ')}]\n`)
  await services.start('netq-agent')
  onTestFinished(() => services.stop('netq-agent'))
  await until('the agent is fresh', async () => {
    const { out } = await rig.cluster.netq(name, 'config', 'ts', 'show', 'server', address)
    return /^Agents +1 fresh/m.test(out)
  })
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
