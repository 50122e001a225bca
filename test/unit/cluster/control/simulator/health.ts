import type { ModelServer } from './server.ts'
import { THREE, type World } from './world.ts'

/* The states in which a run must end. Each function returns what is still wrong, or undefined. */

/** Returns the server list with the highest generation, ignoring the server that never returns. */
export function findNewestOrder(world: World, away?: string): readonly string[] {
  const known = world.servers.flatMap(({ ip, disk: { state } }) =>
    ip !== away && state.desired?.formed ? [state.desired] : [],
  )
  return known.sort((a, b) => b.generation - a.generation)[0]?.order ?? THREE
}

/** Checks that the servers are one healthy cluster. `absent` is down. */
export function findClusterProblem(
  world: World,
  order: readonly string[],
  absent?: string,
): string | undefined {
  const present = order.filter((ip) => ip !== absent).map((ip) => world.server(ip))
  const masters = present.filter(({ redis }) => redis?.role === 'master')
  const [master] = masters
  if (!master || masters.length > 1) return `${masters.length} masters`
  if (master.redis!.minReplicas !== 1) return 'the master writes without a replica'
  if (master.redis!.settings['repl-ping-replica-period'] !== '1')
    return 'the master does not ping its replicas'
  for (const server of present) {
    const problem = findMemberProblem(server, master, order) ?? findRedisProblem(server)
    if (problem) return problem
  }
  return findLateAgent(master) ?? (absent === undefined ? findKeyProblem(present) : undefined)
}

/** Checks that a server is standalone. It has either the agents' data or none. */
export function findStandaloneProblem(server: ModelServer, hasData: boolean): string | undefined {
  const { ip, disk, redis, sentinel } = server
  if (disk.state.desired || disk.state.proposal) return `${ip} still has a list or a proposal`
  if (sentinel) return `${ip} still runs a Sentinel`
  if (redis?.role !== 'master' || redis.minReplicas > 0) return `${ip} does not accept writes`
  if (!hasData && redis.data.appliedSeqs.some((seq) => seq > 0)) return `${ip} still has the cluster's data`
  return (
    findRedisProblem(server) ?? (hasData ? (findLateAgent(server) ?? findKeyProblem([server])) : undefined)
  )
}

function findMemberProblem(server: ModelServer, master: ModelServer, order: readonly string[]) {
  const { ip, world, disk, redis, sentinel } = server
  const { desired, proposal } = disk.state
  if (!desired?.formed || desired.order.join() !== order.join()) return `${ip} has another list`
  if (desired.generation !== master.disk.state.desired?.generation) return `${ip} has another generation`
  if (proposal) return `${ip} still has a proposal`
  if (redis?.role !== 'master' && (redis?.follows !== master.ip || !redis.link))
    return `${ip} does not follow the master`
  if (redis.priority !== 100) return `${ip} has the priority ${redis.priority}`
  if (!sentinel || sentinel.master !== master.ip) return `the Sentinel of ${ip} does not name ${master.ip}`
  if (sentinel.isSlow || !sentinel.onlyTls) return `the Sentinel of ${ip} has wrong settings`
  const { knows, others, quorum, failover } = sentinel.report(world)
  if (failover || !quorum || others !== 2 || knows.some((known) => !order.includes(known)))
    return `the Sentinel of ${ip} knows ${knows.join(' ')}`
  return undefined
}

function findRedisProblem({ ip, redis }: ModelServer): string | undefined {
  const { isClosed, data, onlyTls } = redis!
  if (isClosed) return `${ip} rejects clients`
  if (data.staged) return `${ip} still has a staged backup`
  return onlyTls ? undefined : `${ip} speaks clear text`
}

function findLateAgent({ world, redis }: ModelServer): string | undefined {
  const late = world.agents.find((agent) => !agent.caughtUp(redis!))
  return late && `${late.ip} has not caught up`
}

/** Checks that the members have one key, which only they know. */
function findKeyProblem(members: readonly ModelServer[]): string | undefined {
  const [{ world, daemon }] = members as [ModelServer]
  for (const { ip, daemon: own, redis, sentinel } of members) {
    if (!own) return `cts-auth on ${ip} is not running`
    const { keyring, secrets } = own.keys
    if (keyring.next || keyring.previous || keyring.active.isRequested) return `${ip} is rotating the key`
    if (secrets.key !== daemon!.keys.secrets.key) return `${ip} has another key`
    const accepted = [redis!.accounts.replica, redis!.accounts.sentinel, sentinel?.accounts.sentinel ?? []]
    if (redis!.password.text !== secrets.replica || accepted.some((hashes) => hashes.length > 1))
      return `${ip} has not applied the key`
    if (
      sentinel &&
      [sentinel.redisPassword, sentinel.peerPassword].some(({ text }) => text !== secrets.sentinel)
    )
      return `the Sentinel of ${ip} has not applied the key`
  }
  const outsider = [...world.knownKeys.get(daemon!.keys.secrets.key)!].find(
    (identity) => !members.some(({ disk }) => disk.identity === identity),
  )
  return outsider && `${outsider} is no member, but knows a valid key`
}

/** Checks that every running Redis and Sentinel of these servers can log in to every other. */
export function findLockedOutMember(members: readonly ModelServer[]): string | undefined {
  const accepts = (to: ModelServer, { redis, sentinel }: ModelServer) =>
    (!redis || to.redis?.accounts.replica.includes(redis.password.hash) !== false) &&
    (!sentinel || to.redis?.accounts.sentinel.includes(sentinel.redisPassword.hash) !== false) &&
    (!sentinel || to.sentinel?.accounts.sentinel.includes(sentinel.peerPassword.hash) !== false)
  const locked = members.find((from) => !members.every((to) => accepts(to, from)))
  return locked && `a member rejects the key that ${locked.ip} uses`
}
