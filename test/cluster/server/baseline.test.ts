import { afterAll, beforeAll, expect, test } from 'vitest'
import { expectSuccess } from '../../../lab/cluster/form.ts'
import { runCleanups } from '../../../lab/util/cleanup.ts'
import { readSecrets } from '../../../src/base/config/secrets.ts'
import { listBackups } from '../../../src/cluster/backup/files.ts'
import { buildStoreKeys } from '../../../src/store/client/keys.ts'
import { callAsAdmin } from '../../support/admin.ts'
import { TestCluster } from '../../support/cluster.ts'
import { type NetworkAgents, startNetworkAgents } from '../../support/network-agents.ts'
import { FakeNetwork, linkLocal } from '../../support/query/fake-network.ts'
import { until } from '../../support/until.ts'

const NAMES = ['ts01', 'ts02', 'ts03']
/** Each leaf learns one prefix from a router that has no agent. */
const LOST_PREFIX = '198.51.100.0/24'
const LEAF02_PREFIX = '203.0.113.0/24'
const LEAVES = [
  { leaf: 'leaf01', port: 'swp1', loopback: '10.0.0.11', external: LOST_PREFIX },
  { leaf: 'leaf02', port: 'swp2', loopback: '10.0.0.12', external: LEAF02_PREFIX },
]

const network = new FakeNetwork().node('spine01', '10.0.0.21')
for (const [i, { leaf, port, loopback, external }] of LEAVES.entries()) {
  const other = LEAVES[1 - i]!
  network.node(leaf, loopback).routed(leaf, 'swp51', 'spine01', port).link(leaf, 'swp1')
  network
    .address(leaf, 'swp1', `192.168.${i}.1/30`)
    .neighbor(leaf, 'swp1', `192.168.${i}.2`, `02:00:00:00:01:0${i}`)
    .route(leaf, external, [`192.168.${i}.2: swp1`])
  for (const prefix of [`${loopback}/32`, external])
    network.route('spine01', prefix, [`${linkLocal(leaf, 'swp51')}: ${port}`])
  for (const prefix of ['10.0.0.21/32', `${other.loopback}/32`, other.external])
    network.route(leaf, prefix, [`${linkLocal('spine01', port)}: swp51`])
}

let cluster: TestCluster
let agents: NetworkAgents
beforeAll(async () => {
  cluster = new TestCluster()
  for (const server of cluster.servers) server.startsNetqdOnDemand = false
  await cluster.form()
  await cluster.startHistory()
  agents = startNetworkAgents(network, cluster)
})
afterAll(() =>
  runCleanups(
    () => agents.stop(),
    () => cluster.end(),
  ),
)

const run = (name: string, line: string) => expectSuccess(cluster.netq(name, ...line.split(' ')))

/** Waits until the check fails for this prefix or, without one, passes. Returns its output. */
async function waitForCheck(lost: string | undefined, names = NAMES, ...options: string[]): Promise<string> {
  let output = ''
  await until(`check reachability ${lost ? `fails for ${lost}` : 'passes'}`, async () => {
    for (const name of names) {
      const { status, out, err } = await cluster.netq(name, 'check', 'reachability', ...options)
      if (status !== (lost ? 1 : 0) || !out.includes(lost ?? '')) throw new Error(`${name}: ${out}${err}`)
      output = out
    }
    return true
  })
  return output
}

async function waitForRouteCount(count: number): Promise<void> {
  await until(`every server has ${count} routes`, async () => {
    const replies = await Promise.all(NAMES.map((name) => run(name, 'show ip routes json')))
    return replies.every((reply) => JSON.parse(reply).route.length === count)
  })
}

function withdraw(...prefixes: string[]): void {
  network.drop('route', ({ row }) => prefixes.includes(String(row.prefix)))
  agents.collect()
}

async function findReplica(): Promise<string> {
  const { master } = await cluster.waitForAgreement(NAMES)
  return cluster.servers.find(({ address }) => address !== master)!.name
}

test('a route that is lost everywhere fails through a failover, a restart and a restore, until it is accepted', async () => {
  await waitForRouteCount(network.rows('route').length)
  await waitForCheck(undefined)
  await run(await findReplica(), 'learn baseline')
  const beforeLoss = new Date().toISOString()
  await waitForCheck(undefined, NAMES, 'around', beforeLoss)
  withdraw(LOST_PREFIX)
  const [id] = /\b[0-9a-f]{6}\b/.exec(await waitForCheck(LOST_PREFIX))!
  const duringLoss = new Date().toISOString()
  await run('ts01', 'learn baseline')
  await run('ts01', 'config ts backup')

  const master = await cluster.master()
  await master.kill()
  await until('a replica is promoted', async () => (await cluster.findMaster()) !== undefined)
  const survivors = NAMES.filter((name) => name !== master.name)
  expect(await waitForCheck(LOST_PREFIX, survivors)).toContain(id)
  await Promise.all(survivors.map((name) => cluster.getServer(name).kill()))
  await Promise.all(cluster.servers.map((server) => server.restart()))
  const replica = await findReplica()
  await waitForCheck(LOST_PREFIX)

  expect(await cluster.netq(replica, 'accept', 'loss', '000000')).toMatchObject({ status: 1 })
  expect(await run(replica, `accept loss ${id}`)).toMatch(`Accepted loss ${id}`)
  await waitForCheck(undefined)
  const afterAcceptance = new Date().toISOString()
  await expect.poll(() => run('ts01', 'show audit')).toMatch(RegExp(`succeeded +netq accept loss id=${id}`))
  await waitForCheck(undefined, NAMES, 'around', afterAcceptance)

  // What a server has not recorded when the restore replaces the log becomes a gap.
  await until('the acceptance is in every history', () =>
    NAMES.every((name) => cluster.readHistoryEnd(name) > Date.parse(afterAcceptance)),
  )
  // The backup is older than the acceptance.
  await run('ts01', `config ts restore ${listBackups(cluster.getServer('ts01').paths)[0]!.name} yes`)
  await waitForCheck(LOST_PREFIX)
  await waitForCheck(LOST_PREFIX, NAMES, 'around', new Date().toISOString())
  await waitForCheck(LOST_PREFIX, NAMES, 'around', duringLoss)
  for (const time of [beforeLoss, afterAcceptance]) await waitForCheck(undefined, NAMES, 'around', time)
  expect(await run(await findReplica(), 'accept loss all')).toContain(LOST_PREFIX)
  await waitForCheck(undefined)
})

test('decommissioning a node accepts the loss of its prefixes', async () => {
  await agents.stop(['leaf02'])
  network.drop('lldp', ({ row }) => row.peerHostname === 'leaf02')
  withdraw(LEAF02_PREFIX, '10.0.0.12/32')
  await waitForCheck(LEAF02_PREFIX)
  // Only a silent node can be decommissioned.
  const master = await cluster.master()
  const keys = buildStoreKeys(readSecrets(master.paths)!.prefix)
  await callAsAdmin(master, 'redis', 'HSET', keys.agent('leaf02'), 'seen', String(Date.now() - 120_000))
  await run(master.name, 'decommission leaf02 yes')
  await waitForCheck(undefined)
})
