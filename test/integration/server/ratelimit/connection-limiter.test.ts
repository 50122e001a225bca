import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import fc from 'fast-check'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { createLog, type Log } from '../../../../src/platform/log.ts'
import { ConnectionLimiter } from '../../../../src/server/ratelimit/connection-limiter.ts'
import {
  parseAnonymousClients,
  type RedisClientInfo,
  selectExcessClients,
} from '../../../../src/server/redis/client-list.ts'
import { connectRedis as openRedis } from '../../../../src/store/client/connection.ts'
import { REDIS_PORT } from '../../../../src/store/client/constants.ts'
import { startStore } from '../../../support/redis.ts'
import { until } from '../../../support/until.ts'

describe('who holds most of what is scarce', () => {
  const holdings = fc.array(fc.nat({ max: 60 }), { minLength: 1, maxLength: 8 })
  const clientsOf = (amounts: readonly number[]): RedisClientInfo[] =>
    amounts.flatMap((amount, host) =>
      Array.from({ length: amount }, (_, i) => ({
        id: `${host}.${i}`,
        ip: `10.0.0.${host}`,
        idleSeconds: i,
        bytes: 1,
      })),
    )
  test('loses so much that all fit; who holds less than that loses nothing, and nobody more than it takes', () => {
    fc.assert(
      fc.property(holdings, fc.nat({ max: 300 }), (amounts, room) => {
        const excess = selectExcessClients(
          clientsOf(amounts),
          room,
          () => 1,
          (a, b) => b.idleSeconds - a.idleSeconds,
        )
        const left = amounts.map((amount, host) => {
          const lost = excess.find(({ ip }) => ip === `10.0.0.${host}`)?.toKill.length ?? 0
          return amount - lost
        })
        const total = left.reduce((sum, n) => sum + n, 0)
        expect(total).toBeLessThanOrEqual(Math.max(room, 0))
        // Whole connections: each of those that lost some may have a part of one less than its share.
        if (excess.length > 0) expect(total).toBeGreaterThan(room - amounts.length)
        const most = Math.max(...left)
        for (const [host, amount] of amounts.entries())
          if (left[host]! < amount) expect(left[host]! + 1).toBeGreaterThanOrEqual(most)
      }),
    )
  })

  test('who has logged in, or comes over the unix socket, is no stranger', () => {
    const line = (id: number, rest: string) => `id=${id} ${rest} idle=7 tot-mem=20504`
    const list = [
      line(1, 'addr=10.0.0.9:4000 flags=N user=default'),
      line(2, 'addr=10.0.0.9:4001 flags=N user=netq-reader'),
      line(3, 'addr=/run/cts/redis/redis.sock:0 flags=U user=default'),
      line(4, 'addr=10.0.0.6:4000 flags=N user=default'),
      line(5, 'addr=10.0.0.7:4000 flags=S user=default'),
      line(6, 'addr=[fd00::9]:4000 flags=N user=default'),
    ].join('\n')
    expect(parseAnonymousClients(list).map(({ id, ip }) => `${id} ${ip}`)).toEqual([
      '1 10.0.0.9',
      '4 10.0.0.6',
      '6 [fd00::9]',
    ])
  })
})

describe('on a Redis', () => {
  let store: Awaited<ReturnType<typeof startStore>>
  let watch: ConnectionLimiter
  let local: { address: string; redis: () => Promise<unknown>; sentinel: () => Promise<never> }
  let logged: string[]
  let log: Log
  let open: Socket[]
  beforeEach(async () => {
    store = await startStore()
    await store.admin.config('SET', 'maxclients', '100')
    logged = []
    open = []
    local = {
      address: store.address,
      redis: async () => store.admin,
      sentinel: () => Promise.reject(new Error('there is none')),
    }
    log = createLog('crowd', 'info', (line) => logged.push(line))
    watch = new ConnectionLimiter(local as never, log)
  })
  afterEach(async () => {
    for (const socket of open) socket.destroy()
    await store.stop()
  })

  /** Connections that say nothing, from an address of the same network. */
  async function idle(last: number, amount: number): Promise<Socket[]> {
    const localAddress = store.address.replace(/\d+$/, String(last))
    const own = Array.from({ length: amount }, () => {
      const socket = connect({ host: store.address, port: REDIS_PORT, localAddress })
      socket.on('error', () => {})
      socket.resume()
      return socket
    })
    open.push(...own)
    await Promise.all(own.map((socket) => once(socket, 'connect')))
    return own
  }
  const alive = (sockets: readonly Socket[]) => sockets.filter(({ closed }) => !closed).length

  test('while there is room nobody loses anything', async () => {
    const some = await idle(91, 30)
    await watch.poll()
    expect(watch.stats.redis).toMatchObject({ connectionsMax: 100, refused: 0, ended: 0 })
    expect(alive(some)).toBe(30)
    expect(logged).toEqual([])
  })

  test('when it gets scarce the address that holds most makes room, is named, and others keep theirs', async () => {
    const few = await idle(92, 10)
    const many = await idle(91, 80)
    await until('half of the room is free again', async () => {
      await watch.poll()
      return alive(many) <= 40
    })
    expect(alive(few)).toBe(10)
    expect(alive(many)).toBeGreaterThan(30)
    await expect.poll(() => 80 - alive(many)).toBe(watch.stats.redis!.ended)
    expect(logged.join('')).toMatch(/\.91 holds 80 of \d+ connections of Redis here, and others need room/)
  })

  test('nor does a user of a server take it, who has its address', async () => {
    const few = await idle(92, 10)
    const many = await idle(Number(store.address.split('.')[3]), 80)
    await until('half of the room is free again', async () => {
      await watch.poll()
      return alive(many) <= 40
    })
    expect(alive(few)).toBe(10)
    // Who belongs there has logged in, and keeps its connection.
    expect(await store.admin.ping()).toBe('PONG')
  })

  test('a cts-auth that starts while all are taken has the kernel make room', async () => {
    const few = await idle(92, 10)
    const many = await idle(91, 95)
    local.redis = () => Promise.reject(new Error('max number of clients reached'))
    watch = new ConnectionLimiter(local as never, log, 100)
    await watch.poll()
    await until('they are ended', () => alive(many) === 0)
    expect(alive(few)).toBe(10)
    expect(logged.join('')).toMatch(/\.91 held all connections of Redis here: the kernel has ended its \d\d/)
  })

  test('the kernel is not asked to make room in a Redis that does not run', async () => {
    const many = await idle(91, 95)
    local.redis = () => openRedis({ path: '/nonexistent', login: { username: '', password: '' } })
    watch = new ConnectionLimiter(local as never, log, 100)
    await watch.poll()
    expect(alive(many)).toBe(95)
    expect(logged).toEqual([])
  })

  test('what was refused because all were taken is said, and counted', async () => {
    await watch.poll()
    expect(watch.refusingProgram).toBeUndefined()
    await idle(91, 110)
    await until('it is seen', async () => {
      await watch.poll()
      return watch.refusingProgram === 'redis'
    })
    expect(watch.stats.redis!.refused).toBeGreaterThan(0)
    expect(logged.join('')).toContain('Redis here refuses connections: all 100 are taken')
  })
})
