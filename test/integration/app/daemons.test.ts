import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { AgentDaemon } from '../../../src/app/netq-agent.ts'
import { HistoryDaemon } from '../../../src/app/netq-history.ts'
import { NotifierDaemon } from '../../../src/app/netq-notifier.ts'
import { StatsDaemon } from '../../../src/app/netq-stats-pushd.ts'
import { QueryDaemon } from '../../../src/app/netqd.ts'
import type { DaemonDeps } from '../../../src/base/platform/daemon/daemon.ts'
import { ShutdownHooks } from '../../../src/base/platform/daemon/shutdown-hooks.ts'
import type { Logger } from '../../../src/base/platform/log.ts'
import { type InstallPaths, resolvePaths } from '../../../src/base/platform/paths.ts'
import { callDaemon } from '../../../src/http/client/rpc-client.ts'
import { freshAddresses } from '../../support/addresses.ts'
import { until } from '../../support/until.ts'

const [address] = freshAddresses()
let paths: InstallPaths
let logged: string[]
let events: string[]
let level: string
let running: { stop(): Promise<void> }[]
beforeEach(() => {
  paths = resolvePaths(mkdtempSync(join(tmpdir(), 'app-')))
  ;[logged, events, level, running] = [[], [], '', []]
})
afterEach(async () => {
  for (const daemon of running) await daemon.stop()
  rmSync(paths.root, { recursive: true, force: true })
})

/** Creates an in-process daemon under the test's root directory. */
function createDaemon<D extends { stop(): Promise<void> }>(make: (deps: DaemonDeps) => D): D {
  const record = (message: string) => logged.push(message)
  const log: Logger = { debug: () => {}, info: record, warning: record, error: record }
  const systemd = {
    ready: async () => void events.push('ready'),
    alive: () => void events.push('alive'),
    stopping: () => {},
  }
  const daemon = make({ paths, address, log, systemd: systemd, shutdownHooks: new ShutdownHooks() })
  running.push(daemon)
  return daemon
}
const logLevel = (wanted: string) => {
  level = wanted
}

test('netqd does nothing until started, then responds, stops and restarts', async () => {
  const first = createDaemon((deps) => new QueryDaemon(deps))
  expect(existsSync(paths.netqdSocket)).toBe(false)
  await first.start()
  expect(await callDaemon(paths.netqdSocket, '/v1/alive')).toEqual({})
  await until('it feeds the watchdog', () => events.includes('alive'))
  const agents = { question: 'agents', args: {} }
  await expect(callDaemon(paths.netqdSocket, '/v1/show', agents)).rejects.toThrow(
    /No telemetry server is configured/,
  )
  await first.stop()
  await expect(callDaemon(paths.netqdSocket, '/v1/alive')).rejects.toThrow()
  const second = createDaemon((deps) => new QueryDaemon(deps))
  await second.start()
  expect(await callDaemon(paths.netqdSocket, '/v1/alive')).toEqual({})
})

test('netq-notifier loads its saved state at start, not at construction', async () => {
  mkdirSync(dirname(paths.notifierAlarm), { recursive: true })
  writeFileSync(paths.notifierAlarm, 'not what it writes')
  const first = createDaemon((deps) => new NotifierDaemon({ ...deps, logLevel }))
  expect(logged).toEqual([])
  await first.start()
  expect(events).toContain('ready')
  // No store is running: it logs that and continues.
  await until('it has polled', () => events.includes('alive'))
  await first.stop()
  const second = createDaemon((deps) => new NotifierDaemon({ ...deps, logLevel }))
  await second.start()
  expect(logged.filter((message) => message.startsWith('started, version'))).toHaveLength(2)
})

test('netq-stats-pushd logs its retention, runs without InfluxDB, and restarts', async () => {
  mkdirSync(dirname(paths.netqConfig), { recursive: true })
  writeFileSync(paths.netqConfig, 'netq-stats:\n  retention: 3d\n')
  for (let i = 0; i < 2; i++) {
    events = []
    const daemon = createDaemon((deps) => new StatsDaemon(deps))
    await daemon.start()
    await until('it has tried', () => events.includes('alive'))
    await daemon.stop()
  }
  expect(logged.join('\n')).toContain('samples are retained for 3 days')
})

test('netq-history opens its database at start, logs that the store is unavailable, and restarts', async () => {
  createDaemon((deps) => new HistoryDaemon(deps))
  expect(existsSync(paths.history)).toBe(false)
  for (let i = 0; i < 2; i++) {
    events = []
    const daemon = createDaemon((deps) => new HistoryDaemon(deps))
    await daemon.start()
    expect(existsSync(paths.history)).toBe(true)
    expect(events).toContain('ready')
    await until('it has tried', () => logged.some((line) => line.startsWith('history ingest: ')))
    await daemon.stop()
  }
  expect(logged.filter((line) => line.startsWith('started, version'))).toHaveLength(2)
})

test('netq-agent collects once started, and fails to start with an invalid setting', async () => {
  mkdirSync(dirname(paths.netqConfig), { recursive: true })
  writeFileSync(paths.netqConfig, `netq-agent:\n  servers: [${address}]\n  log_level: debug\n`)
  const first = createDaemon((deps) => new AgentDaemon({ ...deps, logLevel }))
  expect(existsSync(paths.agentStatus)).toBe(false)
  await first.start()
  expect(level).toBe('debug')
  await until('it has read a table', () => events.includes('alive'))
  await until('it writes its status', () => existsSync(paths.agentStatus))
  expect(JSON.parse(readFileSync(paths.agentStatus, 'utf8'))).toMatchObject({
    state: 'searching',
    servers: [address],
  })
  writeFileSync(paths.netqConfig, `netq-agent:\n  servers: [${address}]\n  log_level: warning\n`)
  await until('it applies the new log level', () => level === 'warning')
  await first.stop()
  writeFileSync(paths.netqConfig, 'netq-agent:\n  heartbeat_seconds: often\n')
  await expect(createDaemon((deps) => new AgentDaemon({ ...deps, logLevel })).start()).rejects.toThrow(
    /heartbeat_seconds/,
  )
})

test('a hung shutdown hook is logged with a rounded time, and the other hooks still run', async () => {
  const log: Logger = {
    debug: () => {},
    info: () => {},
    warning: (line) => logged.push(line),
    error: () => {},
  }
  const hooks = new ShutdownHooks()
  hooks.add('the socket', () => events.push('released'))
  hooks.add('the store', () => new Promise(() => {}))
  await hooks.runAll(log, 60.7)
  expect(logged).toEqual([
    expect.stringMatching(/^shutdown hook failed \(the store\): timed out after \d\d ms$/),
  ])
  expect(events).toEqual(['released'])
})
