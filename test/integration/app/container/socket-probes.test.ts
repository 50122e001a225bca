import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest'
import { removeFolder } from '../../../../lab/util/cleanup.ts'
import { findSilentServices } from '../../../../src/app/container/socket-probes.ts'
import { createChildProcessSupervisor } from '../../../../src/base/platform/daemon/supervisor.ts'
import { isSocketInUse, listenOnPublicSocket } from '../../../../src/base/platform/net/unix-listen.ts'
import { type InstallPaths, resolvePaths } from '../../../../src/base/platform/paths.ts'

let paths: InstallPaths
beforeEach(() => {
  paths = resolvePaths(mkdtempSync(join(tmpdir(), 'probe-')))
})
afterEach(() => removeFolder(paths.root))

async function listen(path: string): Promise<void> {
  const server = createServer((socket) => socket.destroy())
  await listenOnPublicSocket(server, path)
  onTestFinished(async () => void (await once(server.close(), 'close')))
}

test('a Redis that demands a login answers, and a stopped one is silent', async () => {
  mkdirSync(dirname(paths.redisConfig), { recursive: true })
  writeFileSync(paths.redisConfig, `port 0\nunixsocket ${paths.redisSocket}\nrequirepass secret\nsave ""\n`)
  const services = createChildProcessSupervisor(paths)
  await services.start('redis')
  await expect.poll(() => findSilentServices(paths, ['redis'])).toEqual([])
  process.kill((await services.running('redis'))!.pid, 'SIGSTOP')
  expect(await findSilentServices(paths, ['redis'])).toEqual(['redis'])
  // Without SIGCONT, this would outlast the test.
  await services.stop('redis', 3_600_000)
})

test('cts-auth is silent unless both of its sockets accept, and a service without a socket never is', async () => {
  const findSilent = () => findSilentServices(paths, ['cts-auth', 'netq-gui'])
  await listen(paths.ctsAuthSocket)
  expect(await findSilent()).toEqual(['cts-auth'])
  await listen(paths.ctsAdminSocket)
  expect(await findSilent()).toEqual([])
  rmSync(paths.ctsAuthSocket)
  expect(await findSilent()).toEqual(['cts-auth'])
})

test('a service replaces a stale socket file, but not the socket of a running instance', async () => {
  mkdirSync(dirname(paths.netqdSocket), { recursive: true })
  writeFileSync(paths.netqdSocket, '')
  await listen(paths.netqdSocket)
  await expect(listen(paths.netqdSocket)).rejects.toThrow('in use by another instance')
  expect(await isSocketInUse(paths.netqdSocket)).toBe(true)
})

test('does not connect to the services that go on standby, which would keep them in memory', async () => {
  const connections: string[] = []
  for (const path of [paths.netqdSocket, paths.pollerSocket, paths.historySocket]) {
    const server = createServer((socket) => connections.push(path) && socket.destroy())
    await listenOnPublicSocket(server, path)
    onTestFinished(() => void server.close())
  }
  expect(await findSilentServices(paths, ['netqd', 'netq-poller', 'netq-history'])).toEqual([])
  await expect.poll(() => connections).toEqual([paths.historySocket])
})
