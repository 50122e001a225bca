import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import {
  createSystemdNotifier,
  takeActivationSockets,
} from '../../../../../src/base/platform/daemon/sd-notify.ts'
import { createSupervisor } from '../../../../../src/base/platform/daemon/supervisor.ts'
import { replaceFile } from '../../../../../src/base/platform/files.ts'
import { resolvePaths } from '../../../../../src/base/platform/paths.ts'
import { callDaemon } from '../../../../../src/http/client/rpc-client.ts'
import { freshAddresses } from '../../../../support/addresses.ts'
import { NotifySocket } from '../../../../support/notify-socket.ts'
import { RunningProgram } from '../../../../support/running-program.ts'
import { until } from '../../../../support/until.ts'

describe('SystemdNotifier', () => {
  it('sends and loads nothing if systemd did not start the process', async () => {
    const notifier = createSystemdNotifier({}, () => expect.unreachable('it was loaded'))
    await notifier.ready()
    notifier.alive('working')
    notifier.stopping()
  })

  it('pings at most four times per watchdog period and sends each new status once', async () => {
    const notifications: string[] = []
    const env = { NOTIFY_SOCKET: '/x', WATCHDOG_USEC: '400000', WATCHDOG_PID: String(process.pid) }
    const notifier = createSystemdNotifier(env, async () => (state) => notifications.push(state))
    notifier.alive('too early: systemd waits for READY first')
    await notifier.ready()
    const countPings = () => notifications.join('\n').split('WATCHDOG=1').length - 1
    const start = performance.now()
    await until('three pings were sent', () => {
      notifier.alive('one')
      return countPings() === 3
    })
    expect(performance.now() - start).toBeGreaterThan(200)
    notifier.alive('two\nlines')
    notifier.stopping()
    expect(notifications.filter((state) => state.includes('STATUS=one'))).toHaveLength(1)
    expect([notifications[0], ...notifications.slice(-2)]).toEqual([
      'READY=1',
      'STATUS=two lines',
      'STOPPING=1',
    ])
  })

  it.each([
    ['without a watchdog', {}],
    ['if the watchdog is for another process', { WATCHDOG_USEC: '1000', WATCHDOG_PID: '1' }],
  ])('sends no watchdog ping %s', async (_, watchdog) => {
    const notifications: string[] = []
    const notifier = createSystemdNotifier(
      { NOTIFY_SOCKET: '/x', ...watchdog },
      async () => (state) => notifications.push(state),
    )
    await notifier.ready()
    notifier.alive()
    expect(notifications).toEqual(['READY=1'])
  })
})

describe('activation sockets', () => {
  const ownPid = String(process.pid)
  it.each([
    [
      'are taken once',
      { LISTEN_PID: ownPid, LISTEN_FDS: '2', LISTEN_FDNAMES: 'x:y' },
      { x: { fd: 3 }, y: { fd: 4 } },
    ],
    ['are ignored if meant for another process', { LISTEN_PID: '1', LISTEN_FDS: '1' }, {}],
    ['are empty without the variables', {}, {}],
  ])('%s', (_, env: NodeJS.ProcessEnv, sockets) => {
    expect(Object.fromEntries(takeActivationSockets(env))).toEqual(sockets)
    expect(env).toEqual({})
  })
})

describe('daemon notifications to systemd', () => {
  let directory: string
  let socket: NotifySocket
  let program: RunningProgram | undefined
  const paths = () => resolvePaths(directory)
  beforeEach(async () => {
    directory = mkdtempSync(join(tmpdir(), 'no-'))
    socket = await NotifySocket.at(join(directory, 'notify'))
  })
  afterEach(async () => {
    await program?.stop()
    for (const name of ['redis', 'sentinel'] as const) await createSupervisor(paths()).stop(name)
    socket.close()
    rmSync(directory, { recursive: true, force: true })
  })

  function start(name: string): RunningProgram {
    const [address] = freshAddresses()
    const env = {
      NETQ_ROOT: directory,
      NETQ_ADDRESS: address,
      NOTIFY_SOCKET: socket.path,
      WATCHDOG_USEC: '400000',
    }
    // Keeps the agent away from a Redis that may run on this machine's 127.0.0.1.
    replaceFile(paths().netqConfig, `netq-agent:\n  servers: [${address}]\n`)
    program = new RunningProgram(name, env)
    return program
  }

  it('netqd is ready when it serves, and pings only while its self-check succeeds', async () => {
    const netqd = start('netqd')
    await until('the daemon is ready', () => socket.count('READY') === 1)
    await callDaemon(paths().netqdSocket, '/v1/alive')
    await until('the watchdog is pinged', () => socket.count('WATCHDOG') >= 2)
    rmSync(paths().netqdSocket)
    await until('the self-check fails', () => netqd.log.includes('WARNING: self-check:'))
    const last = socket.count('WATCHDOG')
    // A different error proves that the self-check kept running without pinging the watchdog.
    mkdirSync(paths().netqdSocket)
    await until('the self-check fails again', () => netqd.log.split('WARNING: self-check:').length > 2)
    expect(socket.count('WATCHDOG')).toBe(last)
    expect(await netqd.stop()).toBe(0)
    expect(socket.count('STOPPING')).toBe(1)
  })

  it('cts-auth pings on each control loop round and reports its status', async () => {
    const ctsAuth = start('cts-auth')
    await until('the daemon is ready', () => socket.count('READY') === 1)
    await callDaemon(paths().ctsAuthSocket, '/v1/servers/show', { json: true })
    await until('the watchdog is pinged', () => socket.count('WATCHDOG') >= 3)
    await until('the status is reported', () => socket.count('STATUS=running as a standalone server') === 1)
    expect(await ctsAuth.stop()).toBe(0)
    expect(socket.count('STOPPING')).toBe(1)
  })

  it('netq-agent pings on each poll, even without a server', async () => {
    const agent = start('netq-agent')
    await until('the daemon is ready', () => socket.count('READY') === 1)
    await until('the watchdog is pinged', () => socket.count('WATCHDOG') >= 1)
    expect(await agent.stop()).toBe(0)
    expect(socket.count('STOPPING')).toBe(1)
  })
})
