import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import fc from 'fast-check'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { createLog, type Logger } from '../../../../src/base/platform/log.ts'
import { ConnectionLimiter } from '../../../../src/cluster/ratelimit/connection-limiter.ts'
import { groupBySubnet, selectExcessClients } from '../../../../src/cluster/redis/excess-clients.ts'
import { AGENT_USER_PREFIX } from '../../../../src/protocol/access/agent-login.ts'
import {
  isAnonymousOrAgent,
  parseClientList,
  type RedisClientInfo,
} from '../../../../src/store/client/client-list.ts'
import { connectRedis as openRedis } from '../../../../src/store/client/connection.ts'
import { REDIS_PORT } from '../../../../src/store/client/constants.ts'
import { startStore } from '../../../support/redis.ts'
import { until } from '../../../support/until.ts'

describe('selecting clients to close', () => {
  const blank = parseClientList('id=0 idle=0 tot-mem=1')[0]!
  const holdings = fc.array(fc.nat({ max: 60 }), { minLength: 1, maxLength: 8 })
  const buildClients = (amounts: readonly number[]): RedisClientInfo[] =>
    amounts.flatMap((amount, host) =>
      Array.from({ length: amount }, (_, i) => ({
        ...blank,
        id: `${host}.${i}`,
        ip: `10.0.0.${host}`,
        idleSeconds: i,
      })),
    )
  test('closes just enough connections to fit the capacity, and only those of the largest holders', () => {
    fc.assert(
      fc.property(holdings, fc.nat({ max: 300 }), (amounts, capacity) => {
        const excess = selectExcessClients(
          buildClients(amounts),
          capacity,
          () => 1,
          (a, b) => b.idleSeconds - a.idleSeconds,
        )
        const left = amounts.map((amount, host) => {
          const lost = excess.find(({ ip }) => ip === `10.0.0.${host}`)?.toKill.length ?? 0
          return amount - lost
        })
        const total = left.reduce((sum, n) => sum + n, 0)
        expect(total).toBeLessThanOrEqual(Math.max(capacity, 0))
        // Connections are indivisible, so each trimmed address may end up to one below its share.
        if (excess.length > 0) expect(total).toBeGreaterThan(capacity - amounts.length)
        const largest = Math.max(...left)
        for (const [host, amount] of amounts.entries())
          if (left[host]! < amount) expect(left[host]! + 1).toBeGreaterThanOrEqual(largest)
      }),
    )
  })

  test('a host with many addresses in a /64 gets one share, and the agents there keep theirs', () => {
    const toClient = (ip: string) => ({ ...blank, id: ip, ip })
    const agents = Array.from({ length: 20 }, (_, i) => `fd00::a:${i}`)
    const flood = Array.from({ length: 100 }, (_, i) => `fd00::f:${i}`)
    const clients = groupBySubnet([...agents, ...flood].map(toClient), new Set(agents))
    const excess = selectExcessClients(
      clients,
      50,
      () => 1,
      () => 0,
    )
    expect(excess.map(({ ip, toKill }) => `${ip} ${toKill.length}`)).toEqual(['fd00::/64 70'])
  })

  test('a name cannot pose as another field of the client list', () => {
    const list =
      'id=8 addr=[fd00::9]:4000 laddr=[fd00::5]:6379 name=user=admin,flags=U idle=7 flags=N tot-mem=20504 ' +
      'user=default lib-name=other\n'
    expect(parseClientList(list)).toEqual([
      {
        id: '8',
        ip: 'fd00::9',
        localPort: 6379,
        name: 'user=admin,flags=U',
        user: 'default',
        isUnixSocket: false,
        isReplica: false,
        isMaster: false,
        idleSeconds: 7,
        bytes: 20504,
      },
    ])
  })

  test('only anonymous clients and agents on TCP may be closed', () => {
    const line = (id: number, rest: string) => `id=${id} ${rest} idle=7 tot-mem=20504`
    const list = [
      line(1, 'addr=10.0.0.9:4000 flags=N user=default'),
      line(2, 'addr=10.0.0.9:4001 flags=N user=netq-reader'),
      line(3, 'addr=/run/cts/redis/redis.sock:0 flags=U user=default'),
      line(4, 'addr=10.0.0.6:4000 flags=N user=default'),
      line(5, 'addr=10.0.0.7:4000 flags=S user=default'),
      line(6, 'addr=[fd00::9]:4000 flags=N user=default'),
      line(7, `addr=10.0.0.8:4000 flags=N user=${AGENT_USER_PREFIX}leaf01`),
      line(8, 'addr=10.0.0.5:6379 flags=M user=default'),
    ].join('\n')
    expect(
      parseClientList(list)
        .filter(isAnonymousOrAgent)
        .map(({ id, ip }) => `${id} ${ip}`),
    ).toEqual(['1 10.0.0.9', '4 10.0.0.6', '6 fd00::9', '7 10.0.0.8'])
  })
})

describe('with a real Redis', () => {
  let store: Awaited<ReturnType<typeof startStore>>
  let limiter: ConnectionLimiter
  let local: { boundAddress: string; redis: () => Promise<unknown>; sentinel: () => Promise<never> }
  let logged: string[]
  let log: Logger
  let open: Socket[]
  beforeEach(async () => {
    store = await startStore()
    await store.admin.config('SET', 'maxclients', '100')
    logged = []
    open = []
    local = {
      boundAddress: store.address,
      redis: async () => store.admin,
      sentinel: () => Promise.reject(new Error('there is none')),
    }
    log = createLog('crowd', 'info', (line) => logged.push(line))
    limiter = new ConnectionLimiter(local as never, log)
  })
  afterEach(async () => {
    for (const socket of open) socket.destroy()
    await store.stop()
  })

  /** Opens idle connections from an address in the same network. */
  async function idle(last: number, amount: number): Promise<Socket[]> {
    const localAddress = store.address.replace(/\d+$/, String(last))
    const sockets = Array.from({ length: amount }, () => {
      const socket = connect({ host: store.address, port: REDIS_PORT, localAddress })
      socket.on('error', () => {})
      socket.resume()
      return socket
    })
    open.push(...sockets)
    await Promise.all(sockets.map((socket) => once(socket, 'connect')))
    return sockets
  }
  const alive = (sockets: readonly Socket[]) => sockets.filter(({ closed }) => !closed).length

  test('closes nothing while there is capacity', async () => {
    const some = await idle(91, 30)
    await limiter.poll()
    expect(limiter.stats.redis).toMatchObject({ connectionsMax: 100, refused: 0, ended: 0 })
    expect(alive(some)).toBe(30)
    expect(logged).toEqual([])
  })

  test('closes connections of the largest holder and logs it, leaving other addresses alone', async () => {
    const few = await idle(92, 10)
    const many = await idle(91, 80)
    await until('half of the capacity is free', async () => {
      await limiter.poll()
      return alive(many) <= 40
    })
    expect(alive(few)).toBe(10)
    expect(alive(many)).toBeGreaterThan(30)
    await expect.poll(() => 80 - alive(many)).toBe(limiter.stats.redis!.ended)
    expect(logged.join('')).toMatch(
      /\.91 holds 80 of \d+ connections to the local Redis; closing \d+ of them/,
    )
  })

  test("also limits a local user, who shares the server's address", async () => {
    const few = await idle(92, 10)
    const many = await idle(Number(store.address.split('.')[3]), 80)
    await until('half of the capacity is free', async () => {
      await limiter.poll()
      return alive(many) <= 40
    })
    expect(alive(few)).toBe(10)
    // Authenticated clients keep their connections.
    expect(await store.admin.ping()).toBe('PONG')
  })

  test('frees connections at the kernel level if cts-auth starts while Redis is at its limit', async () => {
    const few = await idle(92, 10)
    const many = await idle(91, 95)
    local.redis = () => Promise.reject(new Error('max number of clients reached'))
    limiter = new ConnectionLimiter(local as never, log, 100)
    await limiter.poll()
    await until('the connections are closed', () => alive(many) === 0)
    expect(alive(few)).toBe(10)
    expect(logged.join('')).toMatch(/\.91 exhausted the connection limit of the local Redis; closed its \d\d/)
  })

  test('does not use the kernel if Redis is not running', async () => {
    const many = await idle(91, 95)
    local.redis = () => openRedis({ path: '/nonexistent', login: { username: '', password: '' } })
    limiter = new ConnectionLimiter(local as never, log, 100)
    await limiter.poll()
    expect(alive(many)).toBe(95)
    expect(logged).toEqual([])
  })

  test('logs and counts connections refused at the limit', async () => {
    await limiter.poll()
    expect(limiter.refusingProgram).toBeUndefined()
    await idle(91, 110)
    await until('the refusal is detected', async () => {
      await limiter.poll()
      return limiter.refusingProgram === 'redis'
    })
    expect(limiter.stats.redis!.refused).toBeGreaterThan(0)
    expect(logged.join('')).toContain('the local Redis is refusing connections: the limit of 100 is reached')
  })
})
