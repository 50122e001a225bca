import { once } from 'node:events'
import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fastify } from 'fastify'
import { beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import { isOnMisplacedServer } from '../../../../src/agent/identity/misplaced-server.ts'
import { loadLocalServer } from '../../../../src/app/cts-auth/local-server.ts'
import { createSystemdNotifier } from '../../../../src/base/platform/daemon/sd-notify.ts'
import { ShutdownHooks } from '../../../../src/base/platform/daemon/shutdown-hooks.ts'
import { replaceFile } from '../../../../src/base/platform/files.ts'
import type { Logger } from '../../../../src/base/platform/log.ts'
import { type InstallPaths, resolvePaths } from '../../../../src/base/platform/paths.ts'
import { HEALTH_PORT } from '../../../../src/base/protocol/local-api.ts'
import { registerRenewIdentityRoute } from '../../../../src/cluster/api/commands/renew-identity.ts'
import { renewIdentityRoute } from '../../../../src/cluster/definitions/routes.ts'
import { AddressChangeDetector } from '../../../../src/cluster/peers/address-change.ts'
import { ClusterState } from '../../../../src/cluster/peers/cluster-state.ts'
import { freshAddresses } from '../../../support/addresses.ts'

const order = freshAddresses()
const [a, b, member] = order as [string, string, string]
/** No machine has this address. The tests only try to bind it. */
const MISSING = '192.0.2.5'
const log: Logger = { debug() {}, info() {}, warning() {}, error() {} }
let paths: InstallPaths
let state: ClusterState

beforeEach(() => {
  paths = resolvePaths(mkdtempSync(join(tmpdir(), 'misplaced-')))
  state = new ClusterState(paths)
  state.setDesired({ clusterId: 'a'.repeat(32), generation: 1, formed: true, order })
  state.setPin(a, 'a')
  state.setPin(b, 'b')
  return () => rmSync(paths.root, { recursive: true, force: true })
})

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

describe('renew identity', () => {
  /** Runs the command against fake members. @param passing the probe that each one passes, if any */
  async function renew(certificates: Record<string, string>, passing: Record<string, string>) {
    for (const ip of order) {
      const health = createServer(({ url }, response) =>
        response.writeHead(url === passing[ip] ? 200 : 503, { connection: 'close' }).end(),
      )
      await once(health.listen(HEALTH_PORT, ip), 'listening')
      onTestFinished(() => health[Symbol.asyncDispose]())
    }
    replaceFile(paths.identityKey, 'key')
    const api = fastify()
    registerRenewIdentityRoute(api, {
      ...{ self: MISSING, state, paths, log, identity: { fingerprint: 'own' } },
      ...{ peers: { fingerprint: async (ip) => certificates[ip] ?? 'other' }, keys: { replace() {} } },
      restart() {},
    })
    const payload = { yes: true, json: true }
    const { body } = await api.inject({ method: 'POST', url: renewIdentityRoute.path, payload })
    return {
      code: /data-still-needed|identity-renewed/.exec(body)?.[0],
      isKept: existsSync(paths.identityKey),
    }
  }

  test.each([
    ['two members run, but wait for its data', { [a]: 'a', [b]: 'b' }, { [a]: '/health', [b]: '/health' }],
    ['its original runs, but cannot load its data', { [member]: 'own' }, {}],
    ['only a server that is not a member accepts writes', { [a]: 'a', [b]: 'b' }, { [member]: '/primary' }],
  ])('is refused if %s', async (_, certificates, passing) => {
    expect(await renew(certificates, passing)).toEqual({ code: 'data-still-needed', isKept: true })
  })

  test.each([
    ['two members accept writes', { [a]: 'a', [b]: 'b' }, { [b]: '/primary' }],
    ['its original has loaded its data', { [member]: 'own' }, { [member]: '/health' }],
  ])('proceeds if %s', async (_, certificates, passing) => {
    expect(await renew(certificates, passing)).toEqual({ code: 'identity-renewed', isKept: false })
  })
})
