import { describe, expect, test } from 'vitest'
import { isCutOffReplica } from '../../../../src/cluster/control/decide/blocked-paths.ts'
import { buildServerStatusRows } from '../../../../src/cluster/control/observe/server-status-table.ts'
import { serverStatuses } from '../../../../src/protocol/messages/server-status.ts'
import { findClusterProblem } from './simulator/health.ts'
import { createCluster } from './simulator/operations.ts'
import { ADDRESSES, THREE, type World } from './simulator/world.ts'

const [A, B, C] = ADDRESSES
const REDIS = 6379
const PEER = 9001
const SENTINEL = 26379
const SEEDS = [1, 2, 3]
/** A blocked path is known within this time. */
const DETECTION_MS = 15_000

async function readStatuses(world: World, on: string): Promise<string[]> {
  const { controller } = world.server(on).daemon!
  const polled = Promise.all([controller.report(), controller.pollPeers()])
  await world.run(1500)
  const [mine, peers] = await polled
  // The model has no heartbeat times.
  const reset = <T extends object>(report: T) => ({ ...report, clock: 0 })
  for (const [ip, seen] of peers) if ('report' in seen) peers.set(ip, { report: reset(seen.report) })
  const rows = buildServerStatusRows({ mine: reset(mine), peers, roles: new Map() })
  return rows.map(({ status }) => serverStatuses.format(status))
}

const listMasters = (world: World) =>
  world.servers
    .filter(({ redis }) => redis?.role === 'master' && redis.answers(world.now))
    .map(({ ip }) => ip)

/** Also asserts that no master lacks a batch that is acknowledged, as if the agents had no spool. */
async function expectWritesOn(world: World, master: string): Promise<void> {
  const [agent] = world.agents
  const { acknowledged, produced } = agent!
  world.onTick = () => {
    for (const ip of listMasters(world))
      if (world.server(ip).redis!.data.appliedSeqs[0]! < acknowledged)
        world.fault(`${ip} lacks acknowledged data`)
  }
  const problem = await world.runUntilResolved(25_000, () =>
    agent!.acknowledged > produced && listMasters(world).join() === master ? undefined : 'no writes',
  )
  if (problem) world.fault(problem)
  const { reign } = world.server(master).redis!
  await world.run(20_000)
  if (world.server(master).redis!.reign !== reign || !listMasters(world).includes(master))
    world.fault('the master moved again')
  expect(world.failureLog).toEqual([])
}

/** Leaves the last acknowledged writes on A and B only. */
async function delayReplicaC(world: World): Promise<void> {
  world.server(C).lag = 1
  await world.run(2000)
}

describe('the status', () => {
  test.each([
    [[REDIS], undefined, `blocked from ${A} on port 6379 and from ${C} on port 6379`],
    [[REDIS, SENTINEL], C, `blocked from ${C} on ports 6379, 26379`],
    [[PEER], C, `blocked from ${C} on port 9001`],
  ])('names the closed ports %j of a replica, until they open', async (ports, from, status) => {
    const world = await createCluster(1)
    await world.run(2000)
    world.closePorts(B, ports, from)
    await world.run(DETECTION_MS)
    expect(await readStatuses(world, A)).toEqual(['ok', status, 'ok'])
    expect(listMasters(world)).toEqual([A])
    world.heal()
    await world.run(4000)
    expect(await readStatuses(world, A)).toEqual(['ok', 'ok', 'ok'])
  })

  test('does not blame the paths of a server that returns', async () => {
    const world = await createCluster(1)
    world.server(B).crash()
    await world.run(30_000)
    world.server(B).boot()
    for (let i = 0; i < 6; i++) expect((await readStatuses(world, A)).join()).not.toMatch(/blocked/)
  })
})

describe.each(SEEDS)('with seed %i', (seed) => {
  async function createClusterWithClosedReplica(ports: readonly number[]): Promise<World> {
    const world = await createCluster(seed)
    world.closePorts(B, ports)
    await world.run(DETECTION_MS)
    return world
  }

  test.each([[[REDIS]], [[REDIS, SENTINEL]], [[REDIS, PEER, SENTINEL]]])(
    'the reachable replica takes over if ports %j of the other are closed',
    async (ports) => {
      const world = await createClusterWithClosedReplica(ports)
      world.cut('agent1', A)
      world.cut('agent2', A)
      await world.run(300)
      world.server(A).crash()
      await expectWritesOn(world, C)
    },
  )

  test.each(['crashes', 'hangs'])('it first copies what it lacks, if the master %s', async (fault) => {
    const world = await createClusterWithClosedReplica([REDIS])
    await delayReplicaC(world)
    if (fault === 'crashes') world.server(A).crash()
    else world.server(A).redis!.frozenUntil = Number.POSITIVE_INFINITY
    world.server(C).lag = 0
    await expectWritesOn(world, C)
  })

  test('writes wait if the only copy of acknowledged writes cannot be reached at all', async () => {
    const world = await createClusterWithClosedReplica([REDIS, PEER, SENTINEL])
    await delayReplicaC(world)
    world.server(A).crash()
    world.server(C).lag = 0
    await world.run(60_000)
    expect(listMasters(world)).toEqual([B])
    expect(world.server(B).daemon!.controller.activity.code).toBe('successor-behind')
    world.heal()
    await expectWritesOn(world, B)
  })

  test('a master that the only other server cannot reach is replaced', async () => {
    const world = await createCluster(seed)
    world.server(B).crash()
    world.closePorts(A, [REDIS])
    await expectWritesOn(world, C)
    world.heal()
    world.server(B).boot()
    expect(await world.runUntilResolved(30_000, () => findClusterProblem(world, THREE))).toBeUndefined()
  })

  test('writes go on through the relay if neither of the last two servers can reach the other', async () => {
    const world = await createCluster(seed)
    world.closePorts(B, [REDIS], C)
    world.closePorts(C, [REDIS], B)
    await world.run(DETECTION_MS)
    await delayReplicaC(world)
    world.server(A).crash()
    world.server(C).lag = 0
    await expectWritesOn(world, B)
    expect(world.events.filter((line) => line.includes('follow: cannot connect')).length).toBeLessThan(3)
    world.heal()
    world.server(A).boot()
    expect(await world.runUntilResolved(30_000, () => findClusterProblem(world, THREE))).toBeUndefined()
  })

  test('no replica stays with a stalled master once it is replaced', async () => {
    const world = await createClusterWithClosedReplica([REDIS])
    world.server(A).redis!.frozenUntil = Number.POSITIVE_INFINITY
    while (listMasters(world).length === 0) await world.run(100)
    await world.run(2000)
    expect(THREE.filter((ip) => world.server(ip).redis!.follows === A)).toEqual([])
  })

  test('the master stays if one replica can reach it', async () => {
    const world = await createCluster(seed)
    world.closePorts(A, [REDIS, SENTINEL], C)
    await world.run(DETECTION_MS)
    await expectWritesOn(world, A)
  })
})

test.each([
  [[REDIS], []],
  [[REDIS, PEER], [C]],
])('with the ports %j of a replica closed, a setting must reach %j', async (ports, required) => {
  const world = await createCluster(1)
  world.closePorts(B, ports)
  await world.run(DETECTION_MS)
  const reports = await Promise.all([B, C].map((ip) => world.server(ip).daemon!.controller.report()))
  const byAddress = new Map(reports.map((report) => [report.ip, report]))
  expect([B, C].filter((ip) => isCutOffReplica(ip, byAddress))).toEqual(required)
})

test('a switchover waits for a closed port of the successor', async () => {
  const world = await createCluster(1)
  world.closePorts(B, [REDIS])
  await world.run(DETECTION_MS)
  world.server(A).addServers([B, A, C])
  await world.run(5000)
  expect(world.server(A).daemon!.controller.activity).toEqual({
    code: 'successor-blocked',
    facts: { server: B, from: A },
  })
  world.heal()
  expect(await world.runUntilResolved(20_000, () => findClusterProblem(world, [B, A, C]))).toBeUndefined()
  expect(listMasters(world)).toEqual([B])
})
