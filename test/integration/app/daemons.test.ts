import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { AgentDaemon } from '../../../src/app/netq-agent.ts'
import { HistoryDaemon } from '../../../src/app/netq-history.ts'
import { NotifierDaemon } from '../../../src/app/netq-notifier.ts'
import { StatsDaemon } from '../../../src/app/netq-stats-pushd.ts'
import { QueryDaemon } from '../../../src/app/netqd.ts'
import type { DaemonDeps } from '../../../src/platform/daemon/daemon.ts'
import { ShutdownHooks } from '../../../src/platform/daemon/shutdown-hooks.ts'
import type { Log } from '../../../src/platform/log.ts'
import { callDaemon } from '../../../src/platform/net/rpc-client.ts'
import { type Paths, resolvePaths } from '../../../src/platform/paths.ts'
import { freshAddresses } from '../../support/addresses.ts'
import { until } from '../../support/until.ts'

const [address] = freshAddresses()
let paths: Paths
let said: string[]
let events: string[]
let level: string
let running: { stop(): Promise<void> }[]
beforeEach(() => {
  paths = resolvePaths(mkdtempSync(join(tmpdir(), 'app-')))
  ;[said, events, level, running] = [[], [], '', []]
})
afterEach(async () => {
  for (const daemon of running) await daemon.stop()
  rmSync(paths.root, { recursive: true, force: true })
})

/** One that runs in this process, on a machine of its own. */
function made<D extends { stop(): Promise<void> }>(make: (parts: DaemonDeps) => D): D {
  const tell = (sentence: string) => said.push(sentence)
  const log: Log = { debug: () => {}, info: tell, warning: tell, error: tell }
  const manager = {
    ready: async () => void events.push('ready'),
    alive: () => void events.push('alive'),
    stopping: () => {},
  }
  const daemon = make({ paths, address, log, systemd: manager, shutdownHooks: new ShutdownHooks() })
  running.push(daemon)
  return daemon
}
const logLevel = (wanted: string) => {
  level = wanted
}

test('netqd does nothing before it is started; then it answers, stops, and starts again', async () => {
  const first = made((parts) => new QueryDaemon(parts))
  expect(existsSync(paths.netqdSocket)).toBe(false)
  await first.start()
  expect(await callDaemon(paths.netqdSocket, '/v1/alive')).toEqual({})
  await until('it tells the service manager that it lives', () => events.includes('alive'))
  const agents = { question: 'agents', args: {} }
  await expect(callDaemon(paths.netqdSocket, '/v1/show', agents)).rejects.toThrow(
    /told of no telemetry server/,
  )
  await first.stop()
  await expect(callDaemon(paths.netqdSocket, '/v1/alive')).rejects.toThrow()
  const second = made((parts) => new QueryDaemon(parts))
  await second.start()
  expect(await callDaemon(paths.netqdSocket, '/v1/alive')).toEqual({})
})

test('netq-notifier takes up what the process before has kept when it is started, and not before', async () => {
  mkdirSync(dirname(paths.notifierAlarm), { recursive: true })
  writeFileSync(paths.notifierAlarm, 'not what it writes')
  const first = made((parts) => new NotifierDaemon({ ...parts, logLevel }))
  expect(said).toEqual([])
  await first.start()
  expect(events).toContain('ready')
  // Nobody answers it here: it says so, and goes on.
  await until('it has looked', () => events.includes('alive'))
  await first.stop()
  const second = made((parts) => new NotifierDaemon({ ...parts, logLevel }))
  await second.start()
  expect(said.filter((sentence) => sentence.startsWith('started, version'))).toHaveLength(2)
})

test('netq-stats-pushd says for how long it keeps samples, goes on without InfluxDB, and starts again', async () => {
  mkdirSync(dirname(paths.netqConfig), { recursive: true })
  writeFileSync(paths.netqConfig, 'netq-stats:\n  retention: 3d\n')
  for (let i = 0; i < 2; i++) {
    events = []
    const daemon = made((parts) => new StatsDaemon(parts))
    await daemon.start()
    await until('it has tried', () => events.includes('alive'))
    await daemon.stop()
  }
  expect(said.join('\n')).toContain('samples are kept for 3 days')
})

test('netq-history opens the past when it is started, says that it cannot follow the log yet, and starts again', async () => {
  made((parts) => new HistoryDaemon(parts))
  expect(existsSync(paths.history)).toBe(false)
  for (let i = 0; i < 2; i++) {
    events = []
    const daemon = made((parts) => new HistoryDaemon(parts))
    await daemon.start()
    expect(existsSync(paths.history)).toBe(true)
    expect(events).toContain('ready')
    await until('it has tried', () => said.some((line) => line.startsWith('the past: ')))
    await daemon.stop()
  }
  expect(said.filter((line) => line.startsWith('started, version'))).toHaveLength(2)
})

test('netq-agent reads this machine once it is started, and a setting that makes no sense keeps it from that', async () => {
  mkdirSync(dirname(paths.netqConfig), { recursive: true })
  writeFileSync(paths.netqConfig, `netq-agent:\n  servers: [${address}]\n  log_level: debug\n`)
  const first = made((parts) => new AgentDaemon({ ...parts, logLevel }))
  expect(existsSync(paths.agentStatus)).toBe(false)
  await first.start()
  expect(level).toBe('debug')
  await until('it has read a table', () => events.includes('alive'))
  await until('it says how it is', () => existsSync(paths.agentStatus))
  expect(JSON.parse(readFileSync(paths.agentStatus, 'utf8'))).toMatchObject({
    state: 'searching',
    servers: [address],
  })
  writeFileSync(paths.netqConfig, `netq-agent:\n  servers: [${address}]\n  log_level: warning\n`)
  await until('it takes another log level while it runs', () => level === 'warning')
  await first.stop()
  writeFileSync(paths.netqConfig, 'netq-agent:\n  heartbeat_seconds: often\n')
  await expect(made((parts) => new AgentDaemon({ ...parts, logLevel })).start()).rejects.toThrow(
    /heartbeat_seconds/,
  )
})

test('what hangs when a daemon stops is named, with a time that can be read, and the rest is released', async () => {
  const log: Log = { debug: () => {}, info: () => {}, warning: (line) => said.push(line), error: () => {} }
  const releasers = new ShutdownHooks()
  releasers.add('the socket', () => events.push('released'))
  releasers.add('the store', () => new Promise(() => {}))
  await releasers.runAll(log, 60.7)
  expect(said).toEqual([expect.stringMatching(/^could not release the store: not done within \d\d ms$/)])
  expect(events).toEqual(['released'])
})
