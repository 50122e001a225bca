import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { createLabAgent } from '../../../lab/cluster/synthetic-agent.ts'
import { runCleanups } from '../../../lab/util/cleanup.ts'
import type { Agent } from '../../../src/agent/agent.ts'
import { EXIT } from '../../../src/model/messages/exit.ts'
import { tables } from '../../../src/tables/index.ts'
import { TestCluster } from '../../support/cluster.ts'
import { FakeNetwork } from '../../support/query/fake-network.ts'
import { until } from '../../support/until.ts'

const NAMES = ['ts01', 'ts02', 'ts03']

/** Two leaves and a spine, and a cable to exit01, which has no agent. */
const network = new FakeNetwork()
  .node('leaf01', '10.0.0.11')
  .node('leaf02', '10.0.0.12')
  .node('spine01', '10.0.0.21')
  .routed('leaf01', 'swp51', 'spine01', 'swp1')
  .routed('leaf02', 'swp51', 'spine01', 'swp2')
  .routed('leaf01', 'swp52', 'exit01', 'swp1')
const session = { vrf: 'default', peerName: 'swp51', peerHostname: 'spine01', state: 'established' }
for (const leaf of ['leaf01', 'leaf02']) network.put('bgp', leaf, session)

/** Has each agent read its node again. */
const readings: (() => void)[] = []

/** An agent on a node of that network. */
function agentOn(host: string, { folder, addresses }: TestCluster): Agent {
  return createLabAgent({
    ...{ host, root: join(folder, 'agents', host), servers: addresses, heartbeatMs: 1000, observer: {} },
    createSource: (onRows) => {
      const readAll = () => {
        for (const table of tables) {
          const own = network.rows(table.name).filter(({ hostname }) => hostname === host)
          const whole = own.map(({ row }) =>
            Object.fromEntries(table.fields.map((field) => [field, row[field] ?? null])),
          )
          onRows(table, whole)
        }
      }
      readings.push(readAll)
      return { start: readAll, readAll, stop: async () => {} }
    },
  })
}

let cluster: TestCluster
let agents: Agent[] = []
beforeAll(async () => {
  cluster = new TestCluster()
  // It would be started again where it was killed, as soon as it is asked.
  for (const server of cluster.servers) server.startsNetqdOnDemand = false
  await cluster.form()
  // Else the first rows of the agents are changes on one server, and were there before on another.
  await cluster.startHistory()
  agents = [...network.agents.keys()].map((host) => agentOn(host, cluster))
  for (const agent of agents) agent.start()
})
afterAll(() =>
  runCleanups(
    () => Promise.all(agents.map((agent) => agent.stop())),
    () => cluster.end(),
  ),
)

interface Checked {
  readonly check: string
  readonly verdict: string
}
interface Answer {
  readonly checks: readonly Checked[]
  readonly notes?: readonly { readonly code: string }[]
}

/**
 * All checks of the network as a server answers them; undefined: it does not answer. Of the servers
 * themselves something else is true while one is lost.
 */
async function checkedOn(name: string): Promise<Answer | undefined> {
  const { out, status } = await cluster.netq(name, 'check', 'all', 'json')
  if (status === EXIT.failed) return undefined
  const answer = JSON.parse(out) as Answer
  return { ...answer, checks: answer.checks.filter(({ check }) => check !== 'cluster') }
}

/** Resolves to what all three say, once they say the same, with these verdicts in it. */
async function allSay(verdicts: Readonly<Record<string, string>>): Promise<readonly Checked[]> {
  let said: readonly Checked[] = []
  await until(`all three servers say ${JSON.stringify(verdicts)}`, async () => {
    const answers = await Promise.all(NAMES.map(checkedOn))
    said = answers[0]!.checks
    for (const answer of answers) expect(answer!.checks).toEqual(said)
    expect(Object.fromEntries(said.map(({ check, verdict }) => [check, verdict]))).toMatchObject(verdicts)
    return true
  })
  return said
}

/** Since when the check fails by each server, and what changed before. */
function explained(check: string) {
  return Promise.all(
    NAMES.map(async (name) => {
      const { out } = await cluster.netq(name, 'check', check, 'explain', 'json')
      const { failedNodes, changes } = JSON.parse(out)
      return { failedNodes, changes }
    }),
  )
}

/** Where an answer differs. Of what a server has not heard of for long it may say that it is unknown. */
function differences({ checks, notes = [] }: Answer, right: readonly Checked[]): Checked[] {
  const isOld = notes.some(({ code }) => code === 'stale' || code === 'no-writes')
  const isSame = (one: Checked, i: number) =>
    isDeepStrictEqual(one, right[i]) || (isOld && ['unknown', right[i]!.verdict].includes(one.verdict))
  return checks.filter((one, i) => !isSame(one, i))
}

test('the three servers judge alike before, in and after a failover', async () => {
  await allSay({ agents: 'passed', bgp: 'passed', mtu: 'unknown', ospf: 'unknown' })
  network.change('leaf02', 'swp51', { mtu: 1500 })
  network
    .drop('bgp', ({ hostname }) => hostname === 'leaf02')
    .put('bgp', 'leaf02', { ...session, state: 'failed' })
  for (const read of readings) read()
  const right = await allSay({ agents: 'passed', bgp: 'failed', mtu: 'failed', ospf: 'unknown' })
  let causes: Awaited<ReturnType<typeof explained>> = []
  await until('all of them know since when', async () => {
    causes = await explained('bgp')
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
  // It dies while each of them is at work on an answer.
  const [dying, underWay] = [checkedOn(lost.name), others.map(checkedOn)]
  await lost.kill()
  const answers = await Promise.all(underWay)
  await until('another one takes over', async () => {
    answers.push(...(await Promise.all(others.map(checkedOn))))
    return (await cluster.showServers(others[0]!)).some(
      (line) => / master /.test(line) && !line.startsWith(master),
    )
  })
  answers.push(...(await Promise.all(others.map(checkedOn))))
  expect(answers).not.toContain(undefined)
  const given = [...answers, await dying].filter((answer) => answer !== undefined)
  expect(given.flatMap((answer) => differences(answer, right))).toEqual([])

  await lost.restart()
  await cluster.waitForAgreement(NAMES)
  expect(await allSay({ bgp: 'failed' })).toEqual(right)
  await until('all of them say the same of since when', async () => {
    expect(await explained('bgp')).toEqual(causes)
    return true
  })
})
