import { execFileSync } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { connect, createServer, type Socket } from 'node:net'
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest'
import { enterNetworkNamespace } from '../../../lab/cluster/enter-namespace.ts'
import { findNetworkBlocker, LabNetwork } from '../../../lab/cluster/netns.ts'
import { createLog } from '../../../src/base/platform/log.ts'
import { listenOnServerAddress } from '../../../src/base/platform/net/server-addresses.ts'
import { resolvePaths } from '../../../src/base/platform/paths.ts'
import { HairpinRedirect } from '../../../src/cluster/ratelimit/hairpin-redirect.ts'
import { NftablesRateLimiter } from '../../../src/cluster/ratelimit/nftables-rate-limiter.ts'
import { killTopClientSockets } from '../../../src/cluster/redis/ports-and-sockets.ts'
import { QUERY_HTTPS_PORT } from '../../../src/protocol/cluster/local-api.ts'
import { REDIS_PORT } from '../../../src/store/client/constants.ts'
import { skip } from '../../setup/skip.ts'
import { until } from '../../support/until.ts'

const MEBIBYTE = 2 ** 20
const SERVER = 'fd99::5'
/** Addresses of one /64, and one of another. They send several bursts' worth, in case the machine is slow. */
const LAN = Array.from({ length: 48 }, (_, i) => `fd99:1::${i + 1}`)
const OUTSIDER = 'fd99:2::1'

const log = createLog('policing', 'error')
let network: LabNetwork | undefined
let leave: (() => void) | undefined

beforeEach(async () => {
  const blocker = findNetworkBlocker()
  if (blocker !== undefined) skip(blocker)
  network = new LabNetwork(`nqt-${process.env.NETQ_TEST_RUN}-${randomUUID().slice(0, 4)}-`, [
    { name: 'ts01', address: SERVER },
  ])
  network.create()
  leave = await enterNetworkNamespace(network.namespacePath(SERVER))
  const input = [...LAN, OUTSIDER].map((ip) => `address add ${ip}/128 dev lo nodad\n`).join('')
  execFileSync('ip', ['-batch', '-'], { input })
})
afterEach(() => {
  leave?.()
  network?.remove()
})

/** Listens on Redis's port until the test ends, and discards what it receives. */
async function startSink(address?: string): Promise<void> {
  const server = createServer((socket) => socket.resume().on('error', () => {}))
  await listenOnServerAddress({ address }, (host) => once(server.listen(REDIS_PORT, host), 'listening'))
  onTestFinished(() => void server.close())
}

async function connectFrom(localAddress: string, host = SERVER): Promise<Socket> {
  const socket = connect({ host, port: REDIS_PORT, localAddress })
  onTestFinished(() => void socket.destroy())
  await once(socket, 'connect')
  return socket.resume().on('error', () => {})
}

async function send(from: string, mebibytes: number): Promise<void> {
  await once((await connectFrom(from)).end(Buffer.alloc(mebibytes * MEBIBYTE)), 'end')
}

async function startPolicer(
  address: string | undefined,
  enrolled: string[],
  more = {},
): Promise<NftablesRateLimiter> {
  const policer = new NftablesRateLimiter({
    paths: resolvePaths('/'),
    address,
    log,
    members: () => [SERVER],
    slowPrograms: () => [],
    countAgents: () => new Map(enrolled.map((ip) => [ip, 1])),
    ...more,
  })
  onTestFinished(() => policer.stop())
  await policer.poll()
  expect(policer.policed).toEqual({ held: [] })
  return policer
}

async function waitForThrottled(policer: NftablesRateLimiter): Promise<readonly string[]> {
  await until('a client is throttled', async () => {
    await policer.poll()
    return policer.policed.held.length > 0
  })
  return policer.policed.held
}

test('a client cannot escape the limit by using many addresses of its /64', async () => {
  await startSink()
  const policer = await startPolicer(undefined, [])
  // Each address stays within its own limit.
  await Promise.all(LAN.map((ip) => send(ip, 1)))
  expect(await waitForThrottled(policer)).toEqual(['fd99:1::/64'])
})

test('enrolled agents that share a /64 each have their own limit, and servers have none', async () => {
  await startSink(SERVER)
  const fabric = Array.from({ length: 5000 }, (_, i) => `fd99:1::a:b:c:${i}`)
  const policer = await startPolicer(SERVER, [...fabric, ...LAN])
  await Promise.all([...LAN.map((ip) => send(ip, 1)), send(SERVER, 20), send(OUTSIDER, 8)])
  expect(await waitForThrottled(policer)).toEqual([OUTSIDER])
})

test('a server of an IPv4 cluster also limits the queries that arrive over IPv6', async () => {
  const server = createServer((socket) => socket.resume().on('error', () => {}))
  await once(server.listen(QUERY_HTTPS_PORT, '::'), 'listening')
  onTestFinished(() => void server.close())
  await startPolicer('10.0.0.5', [], { servesQueriesEverywhere: true })
  const socket = connect({ host: SERVER, port: QUERY_HTTPS_PORT, localAddress: OUTSIDER })
  await once(socket.end('query').resume(), 'close')
  const metered = execFileSync('nft', ['list', 'set', 'ip6', 'netq_10.0.0.5', 'asked'], { encoding: 'utf8' })
  expect(metered).toContain(OUTSIDER)
})

test('the kernel closes the connections of the /64 that holds the most', async () => {
  await startSink(SERVER)
  const [outsider, ...lan] = await Promise.all([OUTSIDER, ...LAN].map((ip) => connectFrom(ip)))
  expect(await killTopClientSockets('redis', SERVER, 5)).toEqual({ ip: 'fd99:1::/64', connectionCount: 48 })
  await until('they are closed', () => lan.every((socket) => socket.destroyed))
  expect(outsider?.destroyed).toBe(false)
})

test.each(['::', SERVER])(
  'connections to the announced address stay local, bound to %s',
  async (bindAddress) => {
    await startSink(bindAddress)
    const hairpin = new HairpinRedirect({ address: 'fd99::77', bindAddress }, log)
    onTestFinished(() => hairpin.stop())
    await hairpin.poll()
    expect((await connectFrom(SERVER, 'fd99::77')).remoteAddress).toBe('fd99::77')
  },
)

test('a host with IPv6 disabled listens and limits over IPv4', async () => {
  execFileSync('sh', ['-c', 'echo 1 > /proc/sys/net/ipv6/conf/all/disable_ipv6'])
  await startSink()
  await startPolicer(undefined, [])
  expect((await connectFrom('127.0.0.9', '127.0.0.1')).remoteAddress).toBe('127.0.0.1')
})
