import { isDeepStrictEqual } from 'node:util'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { runCleanups } from '../../../lab/util/cleanup.ts'
import { EXIT_STATUS } from '../../../src/protocol/messages/exit-status.ts'
import { TestCluster } from '../../support/cluster.ts'
import { type NetworkAgents, startNetworkAgents } from '../../support/network-agents.ts'
import { FakeNetwork } from '../../support/query/fake-network.ts'
import { until } from '../../support/until.ts'

const NAMES = ['ts01', 'ts02', 'ts03']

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

let cluster: TestCluster
let agents: NetworkAgents
beforeAll(async () => {
  cluster = new TestCluster()
  // Otherwise a query would restart netqd on the killed server.
  for (const server of cluster.servers) server.startsNetqdOnDemand = false
  await cluster.form()
  // Start history first, or the initial rows would be changes on one server and the baseline on another.
  await cluster.startHistory()
  agents = startNetworkAgents(network, cluster)
})
afterAll(() =>
  runCleanups(
    () => agents.stop(),
    () => cluster.end(),
  ),
)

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
async function waitForVerdicts(verdicts: Readonly<Record<string, string>>): Promise<readonly CheckResult[]> {
  let results: readonly CheckResult[] = []
  await until(`all three servers report ${JSON.stringify(verdicts)}`, async () => {
    const responses = await Promise.all(NAMES.map(runChecks))
    results = responses[0]!.checks
    for (const response of responses) expect(response!.checks).toEqual(results)
    expect(Object.fromEntries(results.map(({ check, verdict }) => [check, verdict]))).toMatchObject(verdicts)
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
function differences({ checks, notes = [] }: CheckResponse, expected: readonly CheckResult[]): CheckResult[] {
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
  const expected = await waitForVerdicts({ agents: 'passed', bgp: 'failed', mtu: 'failed', ospf: 'unknown' })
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
