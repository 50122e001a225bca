import { FENCED_MASTER_ADDRESS } from '../../../../../src/cluster/redis/config.ts'
import { UnexpectedError } from '../../../../../src/http/unexpected-error.ts'
import { REPLICA_USER, SENTINEL_PORT } from '../../../../../src/store/client/constants.ts'
import { type ModelAccounts, toPassword } from './accounts.ts'
import type { ModelRedis, StoreData } from './redis.ts'
import type { ModelServer } from './server.ts'

/*
 * Fakes of the commands that cts-auth sends to Redis and Sentinel, on the models of both. The tests in
 * test/cluster/redis-pitfalls check the same behavior on the real programs.
 */

/** Fails the run even if the caller catches the error, so that no command is ever ignored. */
function rejectUnknown({ world }: ModelServer, command: readonly string[]): never {
  const message = `the simulator lacks the command ${command.slice(0, 3).join(' ')}`
  world.fault(message)
  throw new UnexpectedError(message)
}

export function runRedisCommand(server: ModelServer, command: readonly string[]): unknown {
  const { world } = server
  const redis = server.redis!
  const [name, first = '', second = ''] = command
  switch (name) {
    case 'ROLE':
      return [redis.role === 'master' ? 'master' : 'slave']
    case 'INFO':
      return redis.role === 'master'
        ? `master_repl_offset:${redis.offset}\r\n`
        : `master_host:${redis.relayPort ? FENCED_MASTER_ADDRESS.ip : redis.follows}\r\nmaster_port:${redis.relayPort ?? 6379}\r\nslave_repl_offset:${redis.offset}\r\n`
    case 'REPLICAOF':
    case 'SLAVEOF':
      if (first === 'NO') return redis.promote(world)
      if (first !== FENCED_MASTER_ADDRESS.ip) return redis.follow(first)
      if (Number(second) === FENCED_MASTER_ADDRESS.port) return redis.follow(undefined)
      return redis.follow(server.daemon!.relay.findMaster(Number(second)), Number(second))
    // Unlike the real command, it takes an offset and returns at once. FakeConnection does the waiting.
    case 'WAIT':
      if (redis.role !== 'master') throw new Error('ERR WAIT cannot be used with replica instances')
      return [...redis.attached.values()].filter(({ offset }) => offset >= Number(first)).length
    case 'PUBLISH':
      for (const { ip, sentinel } of world.servers)
        if (ip !== server.ip && sentinel?.connect(world, server.ip))
          sentinel.receiveHello(...parseHello(second))
      return 1
    case 'ACL':
      if (first !== 'SETUSER' || second !== 'default') return runAclCommand(redis.accounts, command)
      redis.isClosed = false
      return 'OK'
    case 'CONFIG':
      return runConfigCommand(server, command)
    case 'CLIENT':
      return runClientCommand(server, command)
    // The model's store has the newest format, which a new store does not record.
    case 'HGET':
      return second === 'format' ? null : rejectUnknown(server, command)
    case 'FUNCTION':
      if (first === 'LIST') return redis.data.library ? [['library_code', redis.data.library]] : []
      return write(server, { library: command[3]!, prefix: server.daemon!.keys.secrets.prefix })
    case 'FCALL':
      if (!redis.data.library) throw new Error('ERR Function not found')
      return write(server, callFunction(server, first, command.slice(3)))
    default:
      return rejectUnknown(server, command)
  }
}

function write({ redis, world }: ModelServer, change: Partial<StoreData>): void {
  if (redis!.role !== 'master') throw new Error('READONLY')
  if (world.now < redis!.pausedUntil) throw new Error('redis did not respond')
  if (!redis!.writable(world.now)) throw new Error('NOREPLICAS')
  redis!.write(change)
}

/** Models the functions in store/lua/cluster.lua. @returns the change to the store */
function callFunction(server: ModelServer, name: string, args: readonly string[]): Partial<StoreData> {
  const { data } = server.redis!
  switch (name) {
    case 'netq_marker':
      return { epoch: Math.max(data.epoch, Number(args[0])), marker: data.marker + 1 }
    case 'netq_cluster': {
      const [clusterId = '', generation, servers, alone] = args
      if (clusterId === data.clusterId && Number(generation) < data.generation) throw new Error('STALE')
      return { clusterId, generation: Number(generation), servers: servers ? servers.split(' ') : [], alone }
    }
    case 'netq_restore':
      return runRestoreStep(server, args)
    default:
      return rejectUnknown(server, ['FCALL', name])
  }
}

/** Models store/lua/restore.lua. The agents' sequence numbers stay, as if they had sent their state again. */
function runRestoreStep(server: ModelServer, [step, id, name]: readonly string[]): Partial<StoreData> {
  const { world, disk, ip } = server
  const { staged, marker, restored } = server.redis!.data
  if (!staged || staged.id !== id) throw new Error('STALE the staged backup is no longer in the store')
  if (step === 'fence') return { staged: { ...staged, fenced: true } }
  if (step === 'drop') return { staged: undefined }
  if (restored?.id === id) world.fault(`${ip} restored a backup twice`)
  if (
    world.agents.some(({ index, acknowledged }) => (disk.safetyCopy?.appliedSeqs[index] ?? -1) < acknowledged)
  )
    world.fault(`${ip} replaced acknowledged writes that are not in its safety copy`)
  return { staged: undefined, restored: { id, name: name!, time: world.now }, marker: marker + 1 }
}

function runAclCommand(accounts: ModelAccounts, [, verb, user = '', ...rules]: readonly string[]): unknown {
  if (verb === 'GETUSER') return ['passwords', accounts.get(user)]
  return accounts.set(
    user,
    rules.filter((rule) => rule.startsWith('#')).map((rule) => rule.slice(1)),
  )
}

/** Settings that the model has no use for are only stored. */
function runConfigCommand(server: ModelServer, [, verb, ...args]: readonly string[]): unknown {
  const redis = server.redis!
  if (verb === 'GET')
    return [args[0], args[0] === 'masterauth' ? redis.password.text : redis.settings[args[0]!]]
  if (verb === 'REWRITE') return 'OK'
  for (let i = 0; i < args.length; i += 2) setConfig(redis, args[i]!, args[i + 1]!)
  return 'OK'
}

function setConfig(redis: ModelRedis, name: string, value: string): void {
  if (name === 'min-replicas-to-write') redis.minReplicas = Number(value)
  else if (name === 'replica-priority') redis.priority = Number(value)
  else if (name === 'masterauth') redis.password = toPassword(value)
  else redis.settings[name] = value
}

function runClientCommand(server: ModelServer, command: readonly string[]): unknown {
  const { world } = server
  const redis = server.redis!
  const [, verb, filter, value] = command
  if (verb === 'PAUSE') redis.pausedUntil = world.now + Number(filter)
  else if (verb === 'UNPAUSE') redis.pausedUntil = 0
  else if (verb === 'LIST')
    return [...redis.attached.values()]
      .map(({ run }) => `id=${run} x flags=S x user=${REPLICA_USER}`)
      .join('\n')
  else if (verb !== 'KILL') rejectUnknown(server, command)
  else if (filter === 'TYPE') redis.reconnect()
  else if (filter === 'ID')
    world.servers.find((other) => other.redis?.run === Number(value))?.redis?.reconnect()
  return 'OK'
}

export function runSentinelCommand(server: ModelServer, command: readonly string[]): unknown {
  const { world } = server
  const sentinel = server.sentinel!
  const [name, verb, ...args] = command
  if (name === 'ACL') return runAclCommand(sentinel.accounts, command)
  if (name === 'PUBLISH') return sentinel.receiveHello(...parseHello(args[0]!))
  // The model checks passwords on every exchange, so it has no connections to close.
  if (name === 'CLIENT' || verb === 'FLUSHCONFIG') return 'OK'
  switch (verb) {
    case 'MASTER':
      return ['ip', sentinel.master, 'config-epoch', String(sentinel.epoch)]
    case 'MYID':
      return server.ip
    case 'SENTINELS':
      return [...sentinel.others].map((ip) => ['ip', ip, 'port', String(SENTINEL_PORT), 'runid', ip])
    case 'IS-MASTER-DOWN-BY-ADDR':
      return sentinel.vote(Number(args[2]), args[3]!, world.now)
    case 'FAILOVER':
      return sentinel.force(world)
    case 'REMOVE':
      return server.stop('sentinel')
    case 'DEBUG':
      sentinel.isSlow = false
      return 'OK'
    case 'SET':
      sentinel.redisPassword = toPassword(args[2]!)
      return 'OK'
    case 'CONFIG':
      if (args[0] === 'SET') sentinel.peerPassword = toPassword(args[2]!)
      return [args[1], sentinel.peerPassword.text]
    default:
      return rejectUnknown(server, command)
  }
}

function parseHello(message: string): [master: string, epoch: number] {
  const fields = message.split(',')
  return [fields[5]!, Number(fields[7])]
}
