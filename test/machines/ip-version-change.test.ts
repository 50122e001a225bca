import { execFileSync } from 'node:child_process'
import { expect, onTestFinished, test } from 'vitest'
import { expectSuccess } from '../../lab/cluster/form.ts'
import { findNetworkBlocker, toLayoutAddress } from '../../lab/cluster/netns.ts'
import { skip } from '../setup/skip.ts'
import { FailoverRig } from '../support/failover-rig.ts'
import { until } from '../support/until.ts'

test('a cluster moves from IPv4 to IPv6 as the manual describes, and keeps its data', async () => {
  const blocker = findNetworkBlocker()
  if (blocker !== undefined) skip(blocker)
  const { rig, network } = FailoverRig.inNamespaces({}, () => ({ NETQ_ADDRESS: '' }))
  onTestFinished(() => rig.stop())
  await rig.cluster.start()
  await rig.formWithRestarts(rig.addresses)
  await rig.waitForRoles()
  const load = await rig.load({ kind: 'agent', count: 1 })
  await rig.expectNothingLost(load)

  const ipv6 = rig.addresses.map((address) => toLayoutAddress(address, { ipv6: true }))
  for (const [i, address] of rig.addresses.entries()) {
    const [command = '', ...inside] = network.inside(address)
    execFileSync(command, [...inside, 'ip', 'address', 'add', `${ipv6[i]}/64`, 'dev', 'eth0', 'nodad'])
  }
  await expectSuccess(rig.cluster.netq('ts01', 'config', 'ts', 'del', 'server', 'yes'))
  for (const { name } of rig.cluster.servers)
    await until(`${name} is standalone`, async () => (await rig.showServers(name)).length === 1)
  await rig.formWithRestarts(ipv6)
  expect(await rig.waitUntilHealthy()).toBe(ipv6[0])
  await rig.expectNothingLost(load)
})
