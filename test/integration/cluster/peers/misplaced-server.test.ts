import { once } from 'node:events'
import { cpSync, existsSync, mkdtempSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fastify } from 'fastify'
import { afterAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import { registerRenewIdentityRoute } from '../../../../src/admin/cluster/renew-identity.ts'
import { isOnMisplacedServer } from '../../../../src/agent/identity/misplaced-server.ts'
import { loadLocalServer } from '../../../../src/app/cts-auth/local-server.ts'
import { createSystemdNotifier } from '../../../../src/base/platform/daemon/sd-notify.ts'
import { ShutdownHooks } from '../../../../src/base/platform/daemon/shutdown-hooks.ts'
import { replaceFile } from '../../../../src/base/platform/files.ts'
import type { Logger } from '../../../../src/base/platform/log.ts'
import { type InstallPaths, resolvePaths } from '../../../../src/base/platform/paths.ts'
import { AddressChangeDetector } from '../../../../src/cluster/peers/address-change.ts'
import { PeerClient } from '../../../../src/cluster/peers/client.ts'
import { ClusterState } from '../../../../src/cluster/peers/cluster-state.ts'
import { createPeerServer } from '../../../../src/cluster/peers/server.ts'
import { loadOrCreateTlsIdentity, type ServerTlsIdentity } from '../../../../src/cluster/pki/identity.ts'
import { HEALTH_PORT } from '../../../../src/protocol/cluster/local-api.ts'
import { type MemberHealth, PEER_PORT } from '../../../../src/protocol/cluster/peer.ts'
import { renewIdentityRoute } from '../../../../src/protocol/cluster/routes.ts'
import { freshAddresses } from '../../../support/addresses.ts'

const order = freshAddresses()
const [a, b, member] = order as [string, string, string]
/** No machine has this address. The tests only try to bind it. */
const MISSING = '192.0.2.5'
const log: Logger = { debug() {}, info() {}, warning() {}, error() {} }
const LOADED = { isLoaded: true, acceptsWrites: false }
const directory = mkdtempSync(join(tmpdir(), 'identities-'))
const createIdentity = (name: string) => loadOrCreateTlsIdentity(resolvePaths(join(directory, name)))
const identities = {
  a: createIdentity('a'),
  b: createIdentity('b'),
  own: createIdentity('own'),
  other: createIdentity('other'),
}
afterAll(() => rmSync(directory, { recursive: true }))
let paths: InstallPaths
let state: ClusterState

beforeEach(() => {
  paths = resolvePaths(mkdtempSync(join(tmpdir(), 'misplaced-')))
  state = new ClusterState(paths)
  state.setDesired({ clusterId: 'a'.repeat(32), generation: 1, formed: true, order })
  state.setPin(a, identities.a.fingerprint)
  state.setPin(b, identities.b.fingerprint)
  cpSync(join(directory, 'own'), paths.root, { recursive: true })
  return () => rmSync(paths.root, { recursive: true, force: true })
})

/** Runs the peer API of a server that has pinned this one's certificate for `member`. */
async function serveMember(ip: string, identity: ServerTlsIdentity, health: MemberHealth): Promise<void> {
  const theirs = new ClusterState(resolvePaths(join(paths.root, ip)))
  theirs.setDesired(state.desired!)
  theirs.setPin(member, identities.own.fingerprint)
  const handlers = { readHealth: async () => health, candidates: () => [], log }
  const server = createPeerServer(identity, theirs, handlers as never)
  await server.listen({ host: ip, port: PEER_PORT })
  onTestFinished(() => server.close())
}

function connect(identity: ServerTlsIdentity): PeerClient {
  const client = new PeerClient(identity, state, '127.0.0.1', () => [])
  onTestFinished(() => client.close())
  return client
}

async function renew(self = '127.0.0.1') {
  const api = fastify()
  registerRenewIdentityRoute(api, {
    ...{ self, state, paths, log, identity: identities.own, peers: connect(identities.own) },
    keys: { replace() {} },
    restart() {},
  })
  const payload = { yes: true, json: true }
  const { body } = await api.inject({ method: 'POST', url: renewIdentityRoute.path, payload })
  return {
    code: /data-still-needed|identity-renewed|server-misplaced/.exec(body)?.[0],
    isKept: existsSync(paths.identityKey),
  }
}

describe('behind NAT', () => {
  test.each([
    ['a member keeps its addresses', '127.0.0.1', { address: member, bindAddress: '127.0.0.1' }, false],
    ["a clone drops its original's addresses, and its agent waits", MISSING, { address: '127.0.0.1' }, true],
  ])('%s', async (_, bindAddress, addresses, isMisplaced) => {
    replaceFile(paths.serverDefaults, `NETQ_ADDRESS=${member}\nNETQ_BIND_ADDRESS=${bindAddress}\n`)
    const shutdownHooks = new ShutdownHooks()
    onTestFinished(() => shutdownHooks.runAll(log))
    const deps = { paths, log, shutdownHooks, systemd: createSystemdNotifier({}), restart() {} }
    const server = await loadLocalServer({ ...deps, configuredAddress: member, bindAddress })
    expect(server.addresses).toEqual(addresses)
    expect(server.state.findMisplacement(server.self) !== undefined).toBe(isMisplaced)
    expect(await isOnMisplacedServer(paths)).toBe(isMisplaced)
  })
})

describe('a running member', () => {
  const addresses = { address: member, bindAddress: MISSING }

  test('finds its new address once its own has been missing without a break', async () => {
    const bound = { ...addresses }
    const detector = new AddressChangeDetector(bound, state, [MISSING])
    await detector.findNewAddress(0)
    bound.bindAddress = member
    expect(await detector.findNewAddress(30_000)).toBeUndefined()
    bound.bindAddress = MISSING
    expect(await detector.findNewAddress(31_000)).toBeUndefined()
    expect(await detector.findNewAddress(50_000)).toBeUndefined()
    expect(await detector.findNewAddress(51_000)).toBe('127.0.0.1')
  })

  test('whose interface is down does not count the address of another as new', async () => {
    const detector = new AddressChangeDetector(addresses, state, [MISSING, '127.0.0.1'])
    await detector.findNewAddress(0)
    expect(await detector.findNewAddress(3_600_000)).toBeUndefined()
  })
})

describe('with the announced address of its original', () => {
  async function start() {
    const shutdownHooks = new ShutdownHooks()
    onTestFinished(() => shutdownHooks.runAll(log))
    const deps = { paths, log, shutdownHooks, systemd: createSystemdNotifier({}), restart() {} }
    const server = await loadLocalServer({ ...deps, configuredAddress: member, bindAddress: '0.0.0.0' })
    return server.state.findMisplacement(server.self)
  }

  test('a server is a clone if another process answers there with its certificate', async () => {
    await serveMember(member, identities.own, LOADED)
    expect(await start()).toEqual({ server: member, member })
  })

  test('a server is not a clone if nothing answers there', async () => {
    expect(await start()).toBeUndefined()
  })

  test('a server is not a clone if another server answers there', async () => {
    await serveMember(member, identities.other, LOADED)
    expect(await start()).toBeUndefined()
  })

  test('a clone gets no new identity', async () => {
    state.isDuplicate = true
    expect(await renew(member)).toEqual({ code: 'server-misplaced', isKept: true })
  })
})

describe('renew identity', () => {
  type Members = readonly (readonly [ip: string, identity: keyof typeof identities, health: MemberHealth])[]
  const STOPPED = { isLoaded: false, acceptsWrites: false }
  const WRITABLE = { isLoaded: true, acceptsWrites: true }
  const serveAll = (members: Members) =>
    Promise.all(members.map(([ip, name, health]) => serveMember(ip, identities[name], health)))

  test.each<[string, Members]>([
    [
      'two members run, but wait for its data',
      [
        [a, 'a', LOADED],
        [b, 'b', LOADED],
      ],
    ],
    ['its original runs, but cannot load its data', [[member, 'own', STOPPED]]],
    [
      'only a server that is not a member accepts writes',
      [
        [a, 'a', LOADED],
        [b, 'b', LOADED],
        [member, 'other', WRITABLE],
      ],
    ],
  ])('is refused if %s, whatever the health port says', async (_, members) => {
    await serveAll(members)
    for (const ip of order) {
      const health = createServer((_, response) => response.writeHead(200, { connection: 'close' }).end())
      await once(health.listen(HEALTH_PORT, ip), 'listening')
      onTestFinished(() => health[Symbol.asyncDispose]())
    }
    expect(await renew()).toEqual({ code: 'data-still-needed', isKept: true })
  })

  test.each<[string, Members]>([
    [
      'two members accept writes',
      [
        [a, 'a', LOADED],
        [b, 'b', WRITABLE],
      ],
    ],
    ['its original has loaded its data', [[member, 'own', LOADED]]],
  ])('proceeds if %s', async (_, members) => {
    await serveAll(members)
    expect(await renew()).toEqual({ code: 'identity-renewed', isKept: false })
  })

  test('a member tells its health only to a known certificate, which tells only the expected member', async () => {
    await serveMember(a, identities.a, WRITABLE)
    await expect(connect(identities.other).fetchHealth(a, identities.a.fingerprint)).rejects.toThrow(
      'does not include',
    )
    await expect(connect(identities.own).fetchHealth(a, identities.b.fingerprint)).rejects.toThrow(
      'has changed',
    )
  })
})
