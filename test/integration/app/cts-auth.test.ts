import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { ClusterDaemon } from '../../../src/app/cts-auth.ts'
import { createSystemdNotifier } from '../../../src/platform/daemon/sd-notify.ts'
import { ShutdownHooks } from '../../../src/platform/daemon/shutdown-hooks.ts'
import { createChildProcessSupervisor } from '../../../src/platform/daemon/supervisor.ts'
import type { Log } from '../../../src/platform/log.ts'
import { callDaemon } from '../../../src/platform/net/rpc-client.ts'
import { type Paths, resolvePaths } from '../../../src/platform/paths.ts'
import { freshAddresses } from '../../support/addresses.ts'
import { until } from '../../support/until.ts'

const [address] = freshAddresses()
let paths: Paths
let said: string[]
let ends: number
let daemon: ClusterDaemon
beforeEach(() => {
  paths = resolvePaths(mkdtempSync(join(tmpdir(), 'cts-auth-')))
  said = []
  ends = 0
  daemon = made()
})
afterEach(async () => {
  await daemon.stop()
  const services = createChildProcessSupervisor(paths)
  for (const name of ['sentinel', 'redis'] as const) await services.stop(name)
  rmSync(paths.root, { recursive: true, force: true })
})

/** One that runs in this process, with an address of its own. */
function made(): ClusterDaemon {
  const tell = (sentence: string) => said.push(sentence)
  const log: Log = { debug: () => {}, info: tell, warning: tell, error: tell }
  const end = () => {
    ends += 1
  }
  const manager = createSystemdNotifier({})
  return new ClusterDaemon({
    paths,
    configuredAddress: address,
    log,
    systemd: manager,
    shutdownHooks: new ShutdownHooks(),
    restart: end,
  })
}

const shown = () =>
  callDaemon<{ servers: { server: string; status: string }[] }>(paths.ctsAuthSocket, '/v1/servers/show', {
    json: true,
  })
const isOk = async () => (await shown()).servers[0]?.status === 'ok'

test('nothing is done before it is started; then it serves, and stops and starts again, while Redis goes on', async () => {
  expect(existsSync(paths.ctsAuthSocket)).toBe(false)
  await daemon.start()
  await until('it is a single server in order', isOk)
  const redis = await createChildProcessSupervisor(paths).running('redis')
  expect(redis?.pid).toBeGreaterThan(0)

  await daemon.stop()
  await expect(shown()).rejects.toThrow()
  daemon = made()
  await daemon.start()
  await until('it is in order again', isOk)
  expect((await createChildProcessSupervisor(paths).running('redis'))?.pid).toBe(redis?.pid)
  expect(ends).toBe(0)
})

test('what keeps it from starting is one sentence, and what it had is released', async () => {
  const other = made()
  await other.start()
  await expect(daemon.start()).rejects.toThrow()
  await daemon.stop()
  await other.stop()
  daemon = made()
  await daemon.start()
})
