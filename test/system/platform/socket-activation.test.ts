import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { createSupervisor } from '../../../src/base/platform/daemon/supervisor.ts'
import { resolvePaths } from '../../../src/base/platform/paths.ts'
import { callDaemon } from '../../../src/http/client/rpc-client.ts'
import { skip } from '../../setup/skip.ts'
import { freshAddresses } from '../../support/addresses.ts'
import { RunningProgram } from '../../support/running-program.ts'
import { until } from '../../support/until.ts'

const activate = '/usr/bin/systemd-socket-activate'

let root: string
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'so-'))
})
afterEach(async () => {
  for (const name of ['redis', 'sentinel'] as const) await createSupervisor(resolvePaths(root)).stop(name)
  rmSync(root, { recursive: true, force: true })
})

it('cts-auth serves on socket-activated sockets and does not remove them', async () => {
  if (!existsSync(activate)) skip('needs systemd-socket-activate (systemd)')
  const [address] = freshAddresses()
  const socket = join(root, 's')
  const admin = join(root, 'a')
  const passed = ['NETQ_ROOT', 'NETQ_ADDRESS', 'NETQ_TEST_RUN', 'TMPDIR', 'PATH'].flatMap((name) => [
    '-E',
    name,
  ])
  const program = new RunningProgram('cts-auth', { NETQ_ROOT: root, NETQ_ADDRESS: address }, [
    activate,
    ...passed,
    ...['-l', socket, '-l', admin, '--fdname=cts-auth:cts-auth-admin'],
  ])
  try {
    // A socket file exists before it listens, but the second is created only after the first listens.
    await until('systemd listens', () => existsSync(admin))
    // The first request starts the daemon and waits for it.
    const { servers } = await callDaemon<{ servers: object[] }>(
      socket,
      '/v1/servers/show',
      { json: true },
      20_000,
    )
    expect(servers).toHaveLength(1)
    const change = (on: string) => callDaemon(on, '/v1/notifier/service', { do: 'stop' }, 20_000)
    await expect(change(socket)).rejects.toThrow('requires root or membership in the netq group')
    // The request was authorized: its response is plain text, which callDaemon rejects.
    await expect(change(admin)).rejects.toThrow('not valid JSON')
    const { ctsAuthSocket, ctsAdminSocket } = resolvePaths(root)
    expect([ctsAuthSocket, ctsAdminSocket].filter(existsSync)).toEqual([])
  } finally {
    expect(await program.stop()).toBe(0)
  }
  expect([socket, admin].every(existsSync)).toBe(true)
})
