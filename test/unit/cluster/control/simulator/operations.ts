import { REDIS_7, REDIS_8 } from '../../../../support/server/model/engines.ts'
import { findClusterProblem, findLockedOutMember, findStandaloneProblem } from './health.ts'
import { ADDRESSES, THREE, World } from './world.ts'

const [A, B, C, D] = ADDRESSES
/** See admin/cluster/step-down.ts. */
const STEP_DOWN_TIMEOUT_MS = 12_000

/** Something that the control loops carry out in several steps. */
export interface Operation {
  /** Creates the starting state. The default is a healthy cluster with A as its master. */
  prepare?(): Promise<World>
  /** Does what the operator's command does, or causes the failure that the cluster has to handle. */
  begin(world: World): void
  /**
   * Returns why the operation is not complete yet.
   * @param isUndisturbed nothing interrupts it, so it may not give up
   */
  findProblem(world: World, isUndisturbed: boolean): string | undefined
  /** The server that it makes the master. Only a lost Redis or network justifies another. */
  readonly master?: string
  /** The first step of a key rotation that follows, whose steps are those of that operation. */
  readonly endsAt?: RegExp
}

async function reach(world: World, findProblem: () => string | undefined): Promise<void> {
  const problem = await world.runUntilResolved(60_000, findProblem)
  if (problem !== undefined) world.fault(`the starting state is not reached: ${problem}`)
}

let formedCluster: Promise<World> | undefined

/** Returns a new copy of a healthy cluster with A as its master. */
export async function createCluster(seed: number, decide?: World['decide']): Promise<World> {
  formedCluster ??= (async () => {
    const world = new World(0)
    for (const ip of THREE) world.server(ip).boot()
    for (const ip of THREE) world.server(ip).addServers(THREE)
    await reach(world, () => findClusterProblem(world, THREE))
    return world
  })()
  return (await formedCluster).fork(seed, decide)
}

const findMaster = (world: World) => world.servers.find(({ redis }) => redis?.role === 'master')!

function replaceServer(order: readonly string[], on: string): Operation {
  const removed = THREE.find((ip) => !order.includes(ip))!
  return {
    async prepare() {
      const world = await createCluster(0)
      world.server(D).boot()
      await reach(world, () => findStandaloneProblem(world.server(D), false))
      return world
    },
    begin(world) {
      for (const ip of [D, on]) world.server(ip).addServers(order)
    },
    findProblem: (world) =>
      findClusterProblem(world, order) ?? findStandaloneProblem(world.server(removed), false),
    master: order[0]!,
    endsAt: /with the next key/,
  }
}

export const OPERATIONS = {
  'forming a cluster': {
    async prepare() {
      const world = new World(0)
      for (const ip of THREE) world.server(ip).boot()
      for (const agent of world.agents) agent.standaloneServer = A
      await reach(world, () => findStandaloneProblem(world.server(A), true))
      return world
    },
    begin(world) {
      for (const ip of THREE) world.server(ip).addServers(THREE)
    },
    findProblem: (world) => findClusterProblem(world, THREE),
    master: A,
  },
  'a switchover': {
    begin: (world) => world.server(C).addServers([B, A, C]),
    findProblem: (world) => findClusterProblem(world, [B, A, C]),
    master: B,
  },
  'a step-down': {
    begin(world) {
      world.server(A).daemon!.controller.stepsDown = { to: B, until: world.now + STEP_DOWN_TIMEOUT_MS }
    },
    findProblem(world, isUndisturbed) {
      // The request ends with its deadline or its process.
      const { daemon, redis } = world.server(A)
      const isPending = isUndisturbed || (daemon?.controller.stepsDown?.until ?? 0) > world.now
      return isPending && redis?.role === 'master' ? `${A} is the master` : findClusterProblem(world, THREE)
    },
  },
  'handing the master role to an older engine': {
    begin(world) {
      for (const ip of THREE) world.server(ip).disk.engine = ip === A ? REDIS_8 : REDIS_7
    },
    findProblem: (world) =>
      world.server(A).redis?.role === 'master' ? `${A} is the master` : findClusterProblem(world, THREE),
  },
  'replacing a replica': replaceServer([A, B, D], B),
  'replacing the master': replaceServer([B, C, D], C),
  'turning HA off': {
    begin: (world) => world.server(C).addServers([A]),
    findProblem: (world) =>
      THREE.map((ip) => findStandaloneProblem(world.server(ip), ip === A)).find((problem) => problem),
  },
  'a key rotation': {
    begin(world) {
      const members = THREE.map((ip) => world.server(ip))
      world.onTick = () => {
        const problem = findLockedOutMember(members)
        if (problem) world.fault(problem)
      }
      world.server(B).daemon!.controller.requestKeyRotation()
    },
    findProblem: (world) =>
      findClusterProblem(world, THREE) ??
      (world.server(A).daemon!.keys.keyring.active.serial === 1 ? undefined : 'not rotated exactly once'),
  },
  'an upgrade that left Redis and Sentinel running in clear text': {
    begin(world) {
      for (const { redis, sentinel } of THREE.map((ip) => world.server(ip))) {
        redis!.onlyTls = false
        sentinel!.onlyTls = false
      }
    },
    findProblem: (world) => findClusterProblem(world, THREE),
  },
  'a restore': {
    begin(world) {
      world.server(A).redis!.write({ staged: { id: 'r', ready: true, fenced: false, at: world.now } })
      // Staging ends once a replica has the backup.
      for (const ip of [B, C]) world.server(ip).redis!.data = world.server(A).redis!.data
      world
        .server(B)
        .daemon!.state.propose({ id: 'r', order: THREE, base: 1, at: world.now, restore: 'backup' })
    },
    findProblem(world, isUndisturbed) {
      const problem = findClusterProblem(world, THREE)
      if (problem) return problem
      // A restore may be rejected, as when a safety copy fails, but the command must report the truth.
      const outcome = world.server(B).daemon!.controller.outcome('r')
      const isRestored = findMaster(world).redis!.data.restored !== undefined
      if (outcome !== undefined && (outcome === 'made') !== isRestored) return 'the outcome is wrong'
      return isRestored || !isUndisturbed ? undefined : 'the backup is not restored'
    },
  },
  'a failover': {
    begin(world) {
      world.server(A).crash()
      world.timeline.setTimer(4000, () => world.server(A).boot())
    },
    findProblem: (world) => findClusterProblem(world, THREE),
  },
  'an election after a full stop': {
    begin(world) {
      for (const ip of THREE) world.server(ip).crash()
      for (const ip of THREE) world.server(ip).boot()
    },
    findProblem: (world) => findClusterProblem(world, THREE),
  },
} satisfies Record<string, Operation>
