import { once } from 'node:events'
import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { ClusterDaemon } from '../../../src/app/cts-auth.ts'
import { createSystemdNotifier } from '../../../src/base/platform/daemon/sd-notify.ts'
import { ShutdownHooks } from '../../../src/base/platform/daemon/shutdown-hooks.ts'
import { createChildProcessSupervisor } from '../../../src/base/platform/daemon/supervisor.ts'
import type { Logger } from '../../../src/base/platform/log.ts'
import { type InstallPaths, resolvePaths } from '../../../src/base/platform/paths.ts'
import { callDaemon } from '../../../src/http/client/rpc-client.ts'
import { PEER_PORT } from '../../../src/protocol/cluster/peer.ts'
import { freshAddresses } from '../../support/addresses.ts'
import { until } from '../../support/until.ts'

const [address] = freshAddresses()
let paths: InstallPaths
let logged: string[]
let restarts: number
let daemon: ClusterDaemon
beforeEach(() => {
  paths = resolvePaths(mkdtempSync(join(tmpdir(), 'cts-auth-')))
  logged = []
  restarts = 0
  daemon = createDaemon()
})
afterEach(async () => {
  await daemon.stop()
  const services = createChildProcessSupervisor(paths)
  for (const name of ['sentinel', 'redis'] as const) await services.stop(name)
  rmSync(paths.root, { recursive: true, force: true })
})

/** Creates an in-process cts-auth with its own address. */
function createDaemon(): ClusterDaemon {
  const record = (message: string) => logged.push(message)
  const log: Logger = { debug: () => {}, info: record, warning: record, error: record }
  const end = () => {
    restarts += 1
  }
  const systemd = createSystemdNotifier({})
  return new ClusterDaemon({
    paths,
    configuredAddress: address,
    log,
    systemd: systemd,
    shutdownHooks: new ShutdownHooks(),
    restart: end,
  })
}

const showServers = () =>
  callDaemon<{ servers: { server: string; status: string }[] }>(paths.ctsAuthSocket, '/v1/servers/show', {
    json: true,
  })
const isOk = async () => (await showServers()).servers[0]?.status === 'ok'

test('cts-auth does nothing until started, then serves, stops and restarts while Redis keeps running', async () => {
  expect(existsSync(paths.ctsAuthSocket)).toBe(false)
  await daemon.start()
  await until('the standalone server is ok', isOk)
  const redis = await createChildProcessSupervisor(paths).running('redis')
  expect(redis?.pid).toBeGreaterThan(0)

  await daemon.stop()
  await expect(showServers()).rejects.toThrow()
  daemon = createDaemon()
  await daemon.start()
  await until('the server is ok again', isOk)
  expect((await createChildProcessSupervisor(paths).running('redis'))?.pid).toBe(redis?.pid)
  expect(restarts).toBe(0)
})

test('a second cts-auth does not start, and leaves the first one serving', async () => {
  const other = createDaemon()
  await other.start()
  await expect(daemon.start()).rejects.toThrow('only one cts-auth can run')
  await daemon.stop()
  expect((await showServers()).servers).toHaveLength(1)
  expect(existsSync(paths.ctsAdminSocket)).toBe(true)
  await other.stop()
})

test('a failed start releases its resources', async () => {
  const squatter = createServer().listen(PEER_PORT, address)
  await once(squatter, 'listening')
  await expect(daemon.start()).rejects.toThrow('EADDRINUSE')
  await daemon.stop()
  await once(squatter.close(), 'close')
  daemon = createDaemon()
  await daemon.start()
})
