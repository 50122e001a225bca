import { isDeepStrictEqual } from 'node:util'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { expectSuccess } from '../../../lab/cluster/form.ts'
import { readSecrets } from '../../../src/base/config/secrets.ts'
import { listBackups } from '../../../src/cluster/backup/files.ts'
import { EXIT_STATUS } from '../../../src/protocol/messages/exit-status.ts'
import { buildStoreKeys } from '../../../src/store/client/keys.ts'
import { callAsAdmin } from '../../support/admin.ts'
import { TestCluster } from '../../support/cluster.ts'
import { type NetworkAgents, startNetworkAgents } from '../../support/network-agents.ts'
import { FakeNetwork, linkLocal } from '../../support/query/fake-network.ts'
import { until } from '../../support/until.ts'

const NAMES = ['ts01', 'ts02', 'ts03']

let cluster: TestCluster
beforeAll(async () => {
  cluster = new TestCluster()
  // Otherwise a query would restart netqd on the killed server.
  for (const server of cluster.servers) server.startsNetqdOnDemand = false
  await cluster.form()
  // Start history first, or the initial rows would be changes on one server and the baseline on another.
  await cluster.startHistory()
})
afterAll(() => cluster.end())

describe('the results of all checks', () => {
  /** Two leaves and a spine, with a link to exit01, which has no agent. */
  const network = new FakeNetwork()
    .node('leaf01', '10.0.0.11')
    .node('leaf02', '10.0.0.12')
    .node('spine01', '10.0.0.21')
    .routed('leaf01', 'swp51', 'spine01', 'swp1')
    .routed('leaf02', 'swp51', 'spine01', 'swp2')
    .routed('leaf01', 'swp52', 'exit01', 'swp1')
  const session = { vrf: 'default', peerName: 'swp51', peerHostname: 'spine01', state: 'established' }
  for (const leaf of ['leaf01', 'leaf02']) network.put('bgp', leaf, session)

  let agents: NetworkAgents
  beforeAll(() => {
    agents = startNetworkAgents(network, cluster)
  })
  afterAll(() => agents.stop())

  interface CheckResult {
    readonly check: string
    readonly verdict: string
  }
  interface CheckResponse {
    readonly checks: readonly CheckResult[]
    readonly notes?: readonly { readonly code: string }[]
  }

  /**
   * Returns the results of `check all` on a server, or undefined if it does not respond. The cluster check is
   * omitted, because it rightly changes when a server fails.
   */
  async function runChecks(name: string): Promise<CheckResponse | undefined> {
    const { out, status } = await cluster.netq(name, 'check', 'all', 'json')
    if (status === EXIT_STATUS.failed) return undefined
    const response = JSON.parse(out) as CheckResponse
    return { ...response, checks: response.checks.filter(({ check }) => check !== 'cluster') }
  }

  /** Waits until all three servers return the same results with these verdicts, and returns them. */
  async function waitForVerdicts(
    verdicts: Readonly<Record<string, string>>,
  ): Promise<readonly CheckResult[]> {
    let results: readonly CheckResult[] = []
    await until(`all three servers report ${JSON.stringify(verdicts)}`, async () => {
      const responses = await Promise.all(NAMES.map(runChecks))
      results = responses[0]!.checks
      for (const response of responses) expect(response!.checks).toEqual(results)
      expect(Object.fromEntries(results.map(({ check, verdict }) => [check, verdict]))).toMatchObject(
        verdicts,
      )
      return true
    })
    return results
  }

  /** Returns each server's explanation of a failing check. */
  function explainOnAll(check: string) {
    return Promise.all(
      NAMES.map(async (name) => {
        const { out } = await cluster.netq(name, 'check', check, 'explain', 'json')
        const { failedNodes, changes } = JSON.parse(out)
        return { failedNodes, changes }
      }),
    )
  }

  /** Returns the results that differ from the expected ones. A server with stale data may report unknown. */
  function differences(
    { checks, notes = [] }: CheckResponse,
    expected: readonly CheckResult[],
  ): CheckResult[] {
    const isStale = notes.some(({ code }) => code === 'stale' || code === 'no-writes')
    const isSame = (result: CheckResult, i: number) =>
      isDeepStrictEqual(result, expected[i]) ||
      (isStale && ['unknown', expected[i]!.verdict].includes(result.verdict))
    return checks.filter((result, i) => !isSame(result, i))
  }

  test('all three servers return the same check results before, during and after a failover', async () => {
    await waitForVerdicts({ agents: 'passed', bgp: 'passed', mtu: 'passed', ospf: 'unknown' })
    network.change('leaf02', 'swp51', { mtu: 1500 })
    network
      .drop('bgp', ({ hostname }) => hostname === 'leaf02')
      .put('bgp', 'leaf02', { ...session, state: 'failed' })
    agents.collect()
    const expected = await waitForVerdicts({
      agents: 'passed',
      bgp: 'failed',
      mtu: 'failed',
      ospf: 'unknown',
    })
    let causes: Awaited<ReturnType<typeof explainOnAll>> = []
    await until('all servers report the start of the failure', async () => {
      causes = await explainOnAll('bgp')
      for (const cause of causes) expect(cause).toEqual(causes[0])
      expect(causes[0]!.failedNodes).toMatchObject([{ hostname: 'leaf02', failingSince: expect.any(Number) }])
      return true
    })
    expect(causes[0]!.changes).toEqual(
      expect.arrayContaining([expect.objectContaining({ table: 'link', change: 'mtu: 9216 -> 1500' })]),
    )

    const { master } = await cluster.waitForAgreement(NAMES)
    const lost = cluster.servers.find(({ address }) => address === master)!
    const others = NAMES.filter((name) => name !== lost.name)
    // Kill the master while every server is running the checks.
    const dying = runChecks(lost.name)
    const inFlight = others.map(runChecks)
    await lost.kill()
    const responses = await Promise.all(inFlight)
    await until('another server is the master', async () => {
      responses.push(...(await Promise.all(others.map(runChecks))))
      return (await cluster.showServers(others[0]!)).some(
        (line) => / master /.test(line) && !line.startsWith(master),
      )
    })
    responses.push(...(await Promise.all(others.map(runChecks))))
    expect(responses).not.toContain(undefined)
    const given = [...responses, await dying].filter((response) => response !== undefined)
    expect(given.flatMap((response) => differences(response, expected))).toEqual([])

    await lost.restart()
    await cluster.waitForAgreement(NAMES)
    expect(await waitForVerdicts({ bgp: 'failed' })).toEqual(expected)
    await until('all servers give the same explanation', async () => {
      expect(await explainOnAll('bgp')).toEqual(causes)
      return true
    })
  })
})

describe('the learned baseline', () => {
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

  let agents: NetworkAgents
  beforeAll(() => {
    agents = startNetworkAgents(network, cluster)
  })
  afterAll(() => agents.stop())

  const run = (name: string, line: string) => expectSuccess(cluster.netq(name, ...line.split(' ')))

  /** Waits until the check fails for this prefix or, without one, passes. Returns its output. */
  async function waitForCheck(
    lost: string | undefined,
    names = NAMES,
    ...options: string[]
  ): Promise<string> {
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
})
