import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { connect, createServer } from 'node:net'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { createLog } from '../../../src/base/platform/log.ts'
import { resolvePaths } from '../../../src/base/platform/paths.ts'
import { NftablesRateLimiter } from '../../../src/cluster/ratelimit/nftables-rate-limiter.ts'
import type { RedisProcess } from '../../../src/protocol/cluster/connection-stats.ts'
import { PEER_PORT } from '../../../src/protocol/cluster/peer.ts'
import { REDIS_PORT } from '../../../src/store/client/constants.ts'
import { freshAddresses } from '../../support/addresses.ts'
import { until } from '../../support/until.ts'
import { asUser, needsUsers, runAs, type User } from '../../support/user.ts'

const MEBIBYTE = 2 ** 20

let address: string
let policer: NftablesRateLimiter
let logged: string[]
let slowPrograms: RedisProcess[]
const log = createLog('policing', 'info', (line) => logged.push(line))
let agentCounts: Map<string, number>
const createLimiter = (program?: string) =>
  new NftablesRateLimiter(
    {
      paths: resolvePaths('/'),
      address,
      log,
      members: () => [address],
      slowPrograms: () => slowPrograms,
      countAgents: () => agentCounts,
    },
    program,
  )
beforeEach(() => {
  agentCounts = new Map()
  logged = []
  slowPrograms = []
  ;[address] = freshAddresses()
  policer = createLimiter()
})
afterEach(() => policer.stop())

const tables = () => execFileSync('nft', ['list', 'tables'], { encoding: 'utf8' })
const neighbour = (last: number) => address.replace(/\d+$/, String(last))

/** Sends data to a port of the server. @returns the transfer time in milliseconds */
async function send(from: string, mebibytes: number, port = REDIS_PORT): Promise<number> {
  const server = createServer((socket) => socket.resume().on('end', () => socket.end()))
  server.listen(port, address)
  await once(server, 'listening')
  const begun = performance.now()
  const socket = connect({ host: address, port, localAddress: from })
  socket.end(Buffer.alloc(mebibytes * MEBIBYTE))
  await once(socket.resume(), 'end')
  server.close()
  return performance.now() - begun
}

test('throttles and logs an address that sends too much to the store, but exempts servers', async () => {
  await policer.poll()
  expect(policer.policed).toEqual({ held: [] })
  await send(address, 40)
  await policer.poll()
  expect(policer.policed).toEqual({ held: [] })
  // The limit is a 2 MiB burst, then 2 MiB per second.
  expect(await send(neighbour(99), 6)).toBeGreaterThan(1000)
  await policer.poll()
  await until('the address is listed as throttled', async () => {
    await policer.poll()
    return policer.policed.held.join() === neighbour(99)
  })
  expect(logged.join('')).toContain(`throttling ${neighbour(99)}: traffic to Redis or Sentinel exceeds 2 MiB`)
})

test('an address that many enrolled agents share gets higher limits, but still has some', async () => {
  agentCounts.set(neighbour(98), 20).set(neighbour(97), 4).set(neighbour(96), 3)
  await policer.poll()
  await send(neighbour(98), 12)
  await send(neighbour(97), 12)
  await send(neighbour(96), 3)
  await until('two addresses are throttled', async () => {
    await policer.poll()
    return policer.policed.held.length >= 2
  })
  expect(policer.policed.held.toSorted()).toEqual([neighbour(96), neighbour(97)])
})

describe("a local user, who shares the server's address,", () => {
  const localUser: User = { uid: 61_234 }
  /** Sends data to a port as this user. Returns the transfer time, or 'nothing' on a timeout. */
  const sendAsUser = async (port: number, bytes: number, timeoutMs = 3000) => {
    const server = createServer((socket) => socket.resume().on('end', () => socket.end()))
    server.listen(port, address)
    await once(server, 'listening')
    const code = `const begun = Date.now(), end = (said) => { console.log(said); process.exit() }
      const socket = require('net').connect({ host: '${address}', port: ${port}, localAddress: '${address}' })
      socket.end(Buffer.alloc(${bytes})); socket.resume()
      socket.setTimeout(${timeoutMs}, () => end('nothing')).on('end', () => end(Date.now() - begun))`
    const { out } = await runAs(localUser, [process.execPath, '-e', code], {})
    server.close()
    return out.trim()
  }

  test('is throttled and logged like a remote host', async () => {
    needsUsers(localUser, process.execPath)
    await policer.poll()
    expect(Number(await sendAsUser(REDIS_PORT, MEBIBYTE / 4, 60_000))).toBeGreaterThan(1000)
    await until('the address is listed as throttled', async () => {
      await policer.poll()
      return policer.policed.held.join() === address
    })
    expect(logged.join('')).toContain(
      'throttling local user uid 61234: traffic to Redis or Sentinel exceeds 64 KiB per second',
    )
  })

  test('cannot reach the peer port', async () => {
    needsUsers(localUser, process.execPath)
    await policer.poll()
    expect(await sendAsUser(PEER_PORT, 1)).toBe('nothing')
    expect(Number(await sendAsUser(9003, 1))).toBeLessThan(3000)
  })

  test('cannot impersonate Redis by binding its port during a restart', async () => {
    needsUsers(localUser, process.execPath)
    await policer.poll()
    const code = `require('net').createServer((socket) => socket.end('I am Redis'))
      .listen(${REDIS_PORT}, '${address}', () => console.log('taken'))`
    const [command = '', ...argv] = asUser(localUser, [process.execPath, '-e', code])
    const taken = spawn(command, argv)
    await once(taken.stdout, 'data')
    const socket = connect({ host: address, port: REDIS_PORT, localAddress: neighbour(99), timeout: 2000 })
    expect(await Promise.race([once(socket, 'timeout').then(() => 'nothing'), once(socket, 'data')])).toBe(
      'nothing',
    )
    socket.destroy()
    taken.kill()
  })
})

test('the HTTP ports have a lower limit, because short requests cost most there', async () => {
  await policer.poll()
  expect(await send(neighbour(99), 1 / 4, PEER_PORT)).toBeGreaterThan(1000)
})

test('a heavy sender below the normal limit is throttled while Redis responds slowly', async () => {
  await policer.poll()
  await send(neighbour(99), 1)
  slowPrograms = ['redis']
  await until('it may send 64 KiB a second', async () => {
    await policer.poll()
    return (await send(neighbour(99), 1 / 4)) > 1000
  })
})

test('the rules disappear with the nft process', async () => {
  await policer.poll()
  expect(tables()).toContain(`table ip netq_${address}`)
  policer.stop()
  await until('they are gone', () => !tables().includes(`netq_${address}`))
})

test('logs once if nftables is unavailable, and retries later', async () => {
  policer = createLimiter('/nowhere/nft')
  expect(await policer.poll()).toBeGreaterThan(60_000)
  await policer.poll()
  expect(policer.policed.off).toMatch(/ENOENT|nowhere/)
  expect(logged).toHaveLength(1)
  expect(logged[0]).toContain('per-address rate limiting for Redis and Sentinel is disabled')
})
