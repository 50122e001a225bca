import { describe, expect, test } from 'vitest'
import { controllerReasons } from '../../../../src/protocol/messages/controller-reasons.ts'
import { findClusterProblem } from './simulator/health.ts'
import { createCluster } from './simulator/operations.ts'
import { ADDRESSES, THREE, type World } from './simulator/world.ts'

const [A, B, C] = ADDRESSES

const listMasters = (world: World) =>
  world.servers.filter(({ redis }) => redis?.role === 'master').map(({ ip }) => ip)

/** Returns a cluster whose master is A, in which only the given servers are upgraded. */
async function createMixedCluster(upgraded: readonly string[]): Promise<World> {
  const world = await createCluster(1)
  for (const ip of THREE) world.server(ip).isTooOld = !upgraded.includes(ip)
  await world.run(2000)
  return world
}

function restart(world: World, servers: readonly string[]): void {
  for (const ip of servers) world.server(ip).crash()
  for (const ip of servers) world.server(ip).boot()
}

async function expectRecovery(world: World, absent?: string): Promise<void> {
  for (const server of world.servers) server.isTooOld = false
  expect(await world.runUntilResolved(90_000, () => findClusterProblem(world, THREE, absent))).toBeUndefined()
  expect(world.failureLog).toEqual([])
}

describe.each([[[B]], [[B, C]], [[A]], [[A, B]]])('with only %j upgraded', (upgraded) => {
  test('the running master keeps its role, and acknowledges writes', async () => {
    const world = await createMixedCluster(upgraded)
    const [agent] = world.agents
    const { produced } = agent!
    world.onTick = () => expect(listMasters(world)).toEqual([A])
    await world.run(40_000)
    expect(agent!.acknowledged).toBeGreaterThan(produced)
    await expectRecovery(world)
  })

  test.each([
    ['the upgraded servers', upgraded],
    ['the master', [A]],
    ['all servers', THREE],
  ])('a restart of %s causes no second master, and loses nothing', async (_, servers) => {
    const world = await createMixedCluster(upgraded)
    restart(world, servers)
    world.onTick = () => expect(listMasters(world).length).toBeLessThan(2)
    await world.run(40_000)
    await expectRecovery(world)
  })
})

test('two upgraded servers elect a master only once the third has stopped', async () => {
  const world = await createMixedCluster([B, C])
  restart(world, THREE)
  await world.run(40_000)
  expect(controllerReasons.format(world.server(B).daemon!.controller.activity)).toContain(
    `waiting for ${A}: ${A} runs netq 0.4.0, which is too old`,
  )
  world.server(A).crash()
  await expectRecovery(world, A)
})
