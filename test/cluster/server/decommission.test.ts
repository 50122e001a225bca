import { afterAll, beforeAll, expect, test } from 'vitest'
import { openAdminConnection } from '../../../lab/cluster/admin-connection.ts'
import { readSecrets } from '../../../src/base/config/secrets.ts'
import { batchLineEncoders } from '../../../src/protocol/core/batch.ts'
import { buildStoreKeys } from '../../../src/store/client/keys.ts'
import { AGENT_SECRET } from '../../support/acceptance.ts'
import { callAsAdmin } from '../../support/admin.ts'
import { TestCluster } from '../../support/cluster.ts'
import { until } from '../../support/until.ts'

let cluster: TestCluster
beforeAll(async () => {
  cluster = new TestCluster(1)
  await cluster.form()
})
afterAll(() => cluster.end())

/** Creates hosts with one row each. The first `silent` of them have been silent for two minutes. */
async function hosts(names: readonly string[], silent: number): Promise<void> {
  const server = cluster.getServer('ts01')
  const redis = await openAdminConnection(server)
  const keys = buildStoreKeys(readSecrets(server.paths)!.prefix)
  try {
    for (const [i, name] of names.entries()) {
      await redis.call('FCALL', 'netq_hello', 0, name, 'aa', 'bb', Date.now(), AGENT_SECRET)
      const row = batchLineEncoders.put('link', 'swp1', '{"ifname":"swp1"}')
      await redis.call('FCALL', 'netq_push', 0, name, 'bb', 0, 1, Date.now(), '', row)
      if (i < silent)
        await callAsAdmin(server, 'redis', 'HSET', keys.agent(name), 'seen', String(Date.now() - 120_000))
    }
  } finally {
    redis.disconnect()
  }
}

/** Returns the hostnames in `netq show agents`. */
async function fetchHostnames(): Promise<string> {
  const { out } = await cluster.netq('ts01', 'show', 'agents', 'json')
  const { agents } = JSON.parse(out) as { agents: { hostname: string }[] }
  return agents.map(({ hostname }) => hostname).join()
}
const waitForHosts = (hosts: string) =>
  until(`the server has ${hosts}`, async () => (await fetchHostnames()) === hosts)

// full-store.test.ts decommissions a host through a replica.
test('removes silent hosts and keeps a live one', async () => {
  await hosts(['vm1', 'vm2', 'vm3'], 2)
  await waitForHosts('vm1,vm2,vm3')
  const plan = await cluster.netq('ts01', 'decommission', 'vm[12]')
  expect(plan.out).toContain(
    'vm1 and vm2 would be removed, with all of their current data. The history is retained.\n',
  )
  expect(await fetchHostnames()).toBe('vm1,vm2,vm3')
  const done = await cluster.netq('ts01', 'decommission', 'vm*', 'yes')
  expect(done).toMatchObject({
    status: 1,
    out: 'vm3 is still reporting and cannot be decommissioned. To avoid a page, first run netq silence <hostname> for 1h. Power the node off or stop its agent (netq config stop agent), then wait until netq show agents lists it as Rotten.\nDecommissioned vm1 and vm2.\n',
  })
  await waitForHosts('vm3')
  const { out } = await cluster.netq('ts01', 'vm1', 'show', 'interfaces', 'json')
  expect(JSON.parse(out).link ?? []).toEqual([])
})

test('reports a live or unknown host, and changes nothing', async () => {
  await hosts(['leaf01'], 0)
  expect(await cluster.netq('ts01', 'decommission', 'leaf01', 'yes')).toMatchObject({
    status: 1,
    out: 'leaf01 is still reporting and cannot be decommissioned. To avoid a page, first run netq silence <hostname> for 1h. Power the node off or stop its agent (netq config stop agent), then wait until netq show agents lists it as Rotten.\n',
  })
  expect(await cluster.netq('ts01', 'decommission', 'leaf99', 'yes')).toMatchObject({
    status: 1,
    out: 'Unknown host leaf99. Nothing was changed. To list the hosts: netq show agents\n',
  })
  const json = await cluster.netq('ts01', 'decommission', 'leaf01', 'yes', 'json')
  expect(JSON.parse(json.out.split('\n')[0]!)).toMatchObject({
    code: 'hosts-heard',
    facts: { hosts: ['leaf01'], more: 0 },
  })
})
