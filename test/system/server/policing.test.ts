import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { connect, createServer } from 'node:net'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import type { RedisProcess } from '../../../src/model/cluster/connections.ts'
import { PEER_PORT } from '../../../src/model/protocol/peer.ts'
import { createLog } from '../../../src/platform/log.ts'
import { resolvePaths } from '../../../src/platform/paths.ts'
import { NftPolicer } from '../../../src/server/ratelimit/nft-policer.ts'
import { REDIS_PORT } from '../../../src/store/client/constants.ts'
import { freshAddresses } from '../../support/addresses.ts'
import { until } from '../../support/until.ts'
import { asUser, needsUsers, runAs, type User } from '../../support/user.ts'

const MEBIBYTE = 2 ** 20

let address: string
let policing: NftPolicer
let logged: string[]
let late: RedisProcess[]
const log = createLog('policing', 'info', (line) => logged.push(line))
beforeEach(() => {
  logged = []
  late = []
  ;[address] = freshAddresses()
  policing = new NftPolicer(
    resolvePaths('/'),
    address,
    () => [address],
    () => late,
    log,
  )
})
afterEach(() => policing.stop())

const tables = () => execFileSync('nft', ['list', 'tables'], { encoding: 'utf8' })
const neighbour = (last: number) => address.replace(/\d+$/, String(last))

/** Sends this much to a port of the server. @returns how long the other side took to get it, in ms */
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

test('who sends the store too much is slowed down and named, and a server is not', async () => {
  await policing.poll()
  expect(policing.policed).toEqual({ held: [] })
  await send(address, 40)
  await policing.poll()
  expect(policing.policed).toEqual({ held: [] })
  // 2 MiB at once, and as much each second.
  expect(await send(neighbour(99), 6)).toBeGreaterThan(1000)
  await policing.poll()
  await until('it is seen', async () => {
    await policing.poll()
    return policing.policed.held.join() === neighbour(99)
  })
  expect(logged.join('')).toContain(`${neighbour(99)} sends Redis or a Sentinel more than 2 MiB`)
})

describe('a user of a server, who has its address,', () => {
  const somebody: User = { uid: 61_234 }
  /** What this user sees of a connection to a port of the server, on which so much is sent. */
  const sees = async (port: number, bytes: number, patienceMs = 3000) => {
    const server = createServer((socket) => socket.resume().on('end', () => socket.end()))
    server.listen(port, address)
    await once(server, 'listening')
    const code = `const begun = Date.now(), end = (said) => { console.log(said); process.exit() }
      const socket = require('net').connect({ host: '${address}', port: ${port}, localAddress: '${address}' })
      socket.end(Buffer.alloc(${bytes})); socket.resume()
      socket.setTimeout(${patienceMs}, () => end('nothing')).on('end', () => end(Date.now() - begun))`
    const { out } = await runAs(somebody, [process.execPath, '-e', code], {})
    server.close()
    return out.trim()
  }

  test('is slowed down like a host, and named', async () => {
    needsUsers(somebody, process.execPath)
    await policing.poll()
    expect(Number(await sees(REDIS_PORT, MEBIBYTE / 4, 60_000))).toBeGreaterThan(1000)
    await until('it is seen', async () => {
      await policing.poll()
      return policing.policed.held.join() === address
    })
    expect(logged.join('')).toContain(
      'uid 61234, a user of this server, sends Redis or a Sentinel more than 64 KiB a second',
    )
  })

  test('has nothing to say where the servers speak with each other', async () => {
    needsUsers(somebody, process.execPath)
    await policing.poll()
    expect(await sees(PEER_PORT, 1)).toBe('nothing')
    expect(Number(await sees(9003, 1))).toBeLessThan(3000)
  })

  test('answers nobody in the place of the store, whose port it may take while that restarts', async () => {
    needsUsers(somebody, process.execPath)
    await policing.poll()
    const code = `require('net').createServer((socket) => socket.end('I am Redis'))
      .listen(${REDIS_PORT}, '${address}', () => console.log('taken'))`
    const [command = '', ...argv] = asUser(somebody, [process.execPath, '-e', code])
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

test('where questions are asked a stranger is slowed down sooner, as what is short costs most there', async () => {
  await policing.poll()
  expect(await send(neighbour(99), 1 / 4, PEER_PORT)).toBeGreaterThan(1000)
})

test('who sends much is slowed down while Redis answers late, also if it never was too much', async () => {
  await policing.poll()
  await send(neighbour(99), 1)
  late = ['redis']
  await until('it may send 64 KiB a second', async () => {
    await policing.poll()
    return (await send(neighbour(99), 1 / 4)) > 1000
  })
})

test('the rules are there as long as who has written them', async () => {
  await policing.poll()
  expect(tables()).toContain(`table ip netq_${address}`)
  policing.stop()
  await until('they are gone', () => !tables().includes(`netq_${address}`))
})

test('where the kernel does not do it, that is said once, and asked again later', async () => {
  policing = new NftPolicer(
    resolvePaths('/'),
    address,
    () => [address],
    () => late,
    log,
    '/nowhere/nft',
  )
  expect(await policing.poll()).toBeGreaterThan(60_000)
  await policing.poll()
  expect(policing.policed.off).toMatch(/ENOENT|nowhere/)
  expect(logged).toHaveLength(1)
  expect(logged[0]).toContain('what an address may send to Redis and the Sentinel here is not limited')
})
