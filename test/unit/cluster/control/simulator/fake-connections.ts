import type { Redis } from 'ioredis'
import type { RedisConnectOptions } from '../../../../../src/store/client/connection.ts'
import { REDIS_PORT, SENTINEL_PORT } from '../../../../../src/store/client/constants.ts'
import { toPassword } from './accounts.ts'
import type { FakeProcess } from './fake-process.ts'
import { runRedisCommand, runSentinelCommand } from './fake-redis-commands.ts'
import type { ModelRedis } from './redis.ts'
import type { ModelSentinel } from './sentinel.ts'
import type { ModelServer } from './server.ts'

/** See cluster/redis/admin-connections.ts. */
export const COMMAND_TIMEOUT_MS = 500
const WAIT_POLL_INTERVAL_MS = 50
/** Slows down the loop that polls a replica's offset, because the model replicates only every 100 ms. */
const INFO_MS = 20

/** Commands that are no steps: reads, and the heartbeat, which is not part of any operation. */
const NO_STEP =
  /^(INFO|ROLE|WAIT|CONFIG GET|ACL GETUSER|CLIENT LIST|HGET|FUNCTION LIST|FCALL netq_marker|SENTINEL (MASTER|MYID|SENTINELS|CONFIG GET))\b/

type Command = readonly (string | number)[]
type Service = 'redis' | 'sentinel'

/** A fake of the ioredis methods that the control loop uses, connected to one run of a Redis or Sentinel. */
class FakeConnection {
  readonly target: ModelRedis | ModelSentinel
  private readonly process: FakeProcess
  private readonly host: ModelServer
  private readonly service: Service

  constructor(process: FakeProcess, host: ModelServer, service: Service) {
    const target = host[service]
    if (!target) throw new Error(`${service} on ${host.ip} refused the connection`)
    this.process = process
    this.host = host
    this.service = service
    this.target = target
  }

  async call(...command: Command): Promise<unknown> {
    if (command[0] === 'WAIT') return this.wait(Number(command[1]), Number(command[2]))
    return (await this.send([command]))[0]
  }

  config(...args: Command): Promise<unknown> {
    return this.call('CONFIG', ...args)
  }

  async info(section: string): Promise<unknown> {
    await this.process.sleep(INFO_MS)
    return this.call('INFO', section)
  }

  publish(channel: string, message: string): Promise<unknown> {
    return this.call('PUBLISH', channel, message)
  }

  hget(key: string, field: string) {
    return this.call('HGET', key, field)
  }

  multi() {
    const commands: Command[] = []
    const transaction = {
      call: (...command: Command) => {
        commands.push(command)
        return transaction
      },
      exec: async () => (await this.send(commands)).map((reply) => [null, reply]),
    }
    return transaction
  }

  disconnect(): void {}

  /** Runs the commands atomically, as one step. */
  private async send(commands: readonly Command[]): Promise<unknown[]> {
    const { process, host, service, target } = this
    const { world } = host
    await process.waitForRoundTrip()
    const isFrozen = service === 'redis' && !(target as ModelRedis).answers(world.now)
    if (
      isFrozen ||
      !world.reachable(process.server.ip, host.ip, service === 'redis' ? REDIS_PORT : SENTINEL_PORT)
    ) {
      await process.sleep(COMMAND_TIMEOUT_MS)
      throw new Error(`${service} on ${host.ip} did not respond`)
    }
    if (host[service] !== target) throw new Error(`${service} on ${host.ip} closed the connection`)
    const run = service === 'redis' ? runRedisCommand : runSentinelCommand
    const replies = commands.map((command) => run(host, command.map(String)))
    const name = commands[0]!.slice(0, commands[0]![0] === 'FUNCTION' ? 2 : 4).join(' ')
    // The function library is loaded between two changes of maxmemory, in one write to the socket.
    if (!NO_STEP.test(name) && !name.includes('maxmemory')) process.completeStep(name.slice(0, 60))
    return replies
  }

  private async wait(replicas: number, timeoutMs: number): Promise<number> {
    const { offset } = this.target as ModelRedis
    for (let waitedMs = 0; ; waitedMs += WAIT_POLL_INTERVAL_MS) {
      const [count] = (await this.send([['WAIT', offset]])) as [number]
      if (count >= replicas || waitedMs >= timeoutMs) return count
      await this.process.sleep(WAIT_POLL_INTERVAL_MS)
    }
  }
}

/** A fake of AdminConnections. A connection lasts as long as the process behind it. */
export class FakeAdminConnections {
  readonly address: string
  private readonly process: FakeProcess
  private readonly open: Partial<Record<Service, FakeConnection>> = {}

  constructor(process: FakeProcess) {
    this.process = process
    this.address = process.server.ip
  }

  redis(): Promise<Redis> {
    return this.get('redis')
  }

  redisWithLongTimeout(): Promise<Redis> {
    return this.get('redis')
  }

  sentinel(): Promise<Redis> {
    return this.get('sentinel')
  }

  private async get(service: Service): Promise<Redis> {
    const { server } = this.process
    if (!server[service] || this.open[service]?.target !== server[service])
      this.open[service] = new FakeConnection(this.process, server, service)
    return this.open[service] as unknown as Redis
  }
}

/** A fake of connectRedis, for another server's Redis or Sentinel. */
export async function connectRemote(process: FakeProcess, options: RedisConnectOptions): Promise<Redis> {
  const { host, port, login, verifyCertificate } = options as Extract<RedisConnectOptions, { host: string }>
  const service = port === REDIS_PORT ? 'redis' : 'sentinel'
  const connection = new FakeConnection(process, process.server.world.server(host), service)
  const { accounts, onlyTls } = connection.target
  if (!onlyTls || !verifyCertificate) throw new Error(`the TLS handshake with ${host} failed`)
  if (login && !accounts.get(login.username).includes(toPassword(login.password).hash))
    throw new Error('WRONGPASS')
  return connection as unknown as Redis
}
