import { cpSync, mkdirSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { Agent } from '../../../src/agent/agent.ts'
import { readFileIfExists, replaceFile } from '../../../src/base/platform/files.ts'
import { type InstallPaths, resolvePaths } from '../../../src/base/platform/paths.ts'
import { grantRenames } from '../../../src/cluster/hosts/renames.ts'
import { Baseline, type Expectation } from '../../../src/network/expectations/baseline.ts'
import {
  type DestinationKey,
  toAdjacencyKey,
  toHostKey,
  toRouterKey,
  toVtepSource,
} from '../../../src/network/expectations/baseline-keys.ts'
import { extractEvents } from '../../../src/notifier/dispatch/event-extraction.ts'
import { REDIS_PORT } from '../../../src/store/client/constants.ts'
import { buildStoreKeys } from '../../../src/store/client/keys.ts'
import { applyBaselineEdit } from '../../../src/store/settings/baseline.ts'
import { hashEnrollmentToken } from '../../../src/store/settings/tokens.ts'
import { createTempDir, recordingLog, sampleTable } from '../../support/agent/helpers.ts'
import { startStore } from '../../support/redis.ts'

const FAST_POLL = { interval: 20 }
let store: Awaited<ReturnType<typeof startStore>>

beforeAll(async () => {
  store = await startStore()
})
afterAll(() => store.stop())

/** Starts a real agent with the given machine ID and a single port. */
function startAgent(
  machine: string,
  host: string,
  port: string,
  paths: InstallPaths = resolvePaths(createTempDir()),
) {
  const log = recordingLog()
  const table = sampleTable('port', [])
  const agent = new Agent({
    paths,
    host,
    machineId: machine,
    servers: [store.address!],
    port: REDIS_PORT,
    heartbeatMs: 1000,
    log,
    createSource: ({ onRows }) => {
      const readAll = () => onRows(table, [{ name: port, size: 1 }])
      return { start: readAll, readAll, stop: async () => {} }
    },
  })
  agent.start()
  let stopped: Promise<void> | undefined
  const stop = () => (stopped ??= agent.stop())
  onTestFinished(stop)
  const status = () => {
    const text = readFileIfExists(paths.agentStatus)
    return text === undefined ? undefined : (JSON.parse(text) as { state: string; sentence: string })
  }
  return { paths, log, status, stop, id: () => JSON.parse(readFileIfExists(paths.agentState)!).id as string }
}

/** Simulates a node cloned from an image in which this agent had already run. */
function cloneState(paths: InstallPaths): InstallPaths {
  const clone = resolvePaths(createTempDir())
  mkdirSync(dirname(clone.agentState), { recursive: true })
  for (const file of ['agentState', 'agentSecret'] as const) cpSync(paths[file], clone[file])
  return clone
}

const readPorts = async (host: string) =>
  Object.keys(await store.admin.hgetall(buildStoreKeys(store.secrets.prefix).state('port', host)))

test('refuses a cloned machine with the same hostname and ignores its rows', async () => {
  const first = startAgent('one', 'leaf01', 'swp1')
  await expect.poll(() => readPorts('leaf01'), FAST_POLL).toEqual(['swp1'])
  const second = startAgent('two', 'leaf01', 'swp2', cloneState(first.paths))
  expect(second.log.lines[0]).toBe(
    'WARNING: the agent state was copied from another machine; generating a new identity',
  )
  expect(second.id()).not.toBe(first.id())
  await expect.poll(() => second.status()?.state, FAST_POLL).toBe('refused')
  expect(second.status()!.sentence).toMatch(/^leaf01 belongs to another agent\. /)
  const secret = readFileIfExists(first.paths.agentSecret)
  const other = readFileIfExists(second.paths.agentSecret)
  expect(secret).toMatch(/^[\w-]{43}\n$/)
  expect(other).not.toBe(secret)
  expect(await readPorts('leaf01')).toEqual(['swp1'])
  await expect.poll(() => first.status()!.state, FAST_POLL).toBe('connected')
  // An occasional slow response from the store is unrelated.
  const warnings = first.log.lines.filter((line) => line.startsWith('WARNING'))
  expect(warnings.filter((line) => !line.includes('did not respond'))).toEqual([])
})

test.each(['same', ''])(
  "a server's clone gets its own agent identity, with the machine ID '%s'",
  (machine) => {
    const first = startAgent(machine, `ts-${machine}1`, 'swp1')
    const paths = cloneState(first.paths)
    replaceFile(paths.cloneId, 'abc\n')
    const second = startAgent(machine, `ts-${machine}2`, 'swp2', paths)
    expect(second.id()).not.toBe(first.id())
    expect(readFileIfExists(paths.agentSecret)).not.toBe(readFileIfExists(first.paths.agentSecret))
  },
)

test('does not reserve a default hostname for an unaccepted agent', async () => {
  const first = startAgent('one', 'localhost', 'swp1')
  await expect.poll(() => readPorts('localhost'), FAST_POLL).toEqual(['swp1'])
  const keys = buildStoreKeys(store.secrets.prefix)
  expect(await store.admin.hexists(keys.unaccepted, 'localhost')).toBe(1)
  // The first node gets its real name, and the next unnamed node appears.
  await first.stop()
  await store.admin.hset(keys.agent('localhost'), 'seen', Date.now() - 100_000)
  startAgent('two', 'localhost', 'swp2')
  await expect.poll(() => readPorts('localhost'), FAST_POLL).toEqual(['swp2'])
})

test('enrolls a node that has a default hostname with its token', async () => {
  const keys = buildStoreKeys(store.secrets.prefix)
  await store.admin.hset(keys.cluster, 'enrollment', 'token')
  onTestFinished(() => store.admin.hdel(keys.cluster, 'enrollment'))
  await store.admin.hset(keys.control('enrollment-tokens'), hashEnrollmentToken('enrol_x'), '{}')
  const paths = resolvePaths(createTempDir())
  mkdirSync(dirname(paths.agentToken), { recursive: true })
  writeFileSync(paths.agentToken, 'enrol_x\n')
  startAgent('one', 'cumulus', 'swp1', paths)
  await expect.poll(() => readPorts('cumulus'), FAST_POLL).toEqual(['swp1'])
})

test('two indistinguishable agents displace each other, and both log a warning', async () => {
  const first = startAgent('', 'leaf02', 'swp1')
  await expect.poll(() => readPorts('leaf02'), FAST_POLL).toEqual(['swp1'])
  const second = startAgent('', 'leaf02', 'swp2', cloneState(first.paths))
  const conflictWarning = expect.stringMatching(
    /^WARNING: another agent or connection is now writing for leaf02/,
  )
  await expect.poll(() => first.log.lines, FAST_POLL).toContainEqual(conflictWarning)
  await expect.poll(() => second.log.lines, FAST_POLL).toContainEqual(conflictWarning)
})

const getKeys = () => buildStoreKeys(store.secrets.prefix)
const grant = () => grantRenames({ redis: store.admin, keys: getKeys() })
const readRequest = (host: string) => store.admin.hget(getKeys().renames, host)

async function startReporting(machine: string, host: string) {
  const agent = startAgent(machine, host, 'swp1')
  await expect.poll(() => readPorts(host), FAST_POLL).toEqual(['swp1'])
  return agent
}

test('moves a renamed host with its rows, labels, baseline and probes in one step', async () => {
  const keys = getKeys()
  const reader = await store.reader()
  const notifier = await store.notifier()
  const first = await startReporting('one', 'old-1')
  const expectOf = (host: string) =>
    new Map<DestinationKey, Expectation>([
      [
        toHostKey(host, 'eth1', '10.1.0.0/24'),
        { sources: new Set([toHostKey('old-10', 'eth1', '10.1.0.0/24')]), origins: [host] },
      ],
      [toAdjacencyKey('OSPF', host, 'eth1', '10.0.0.1'), { sources: new Set([host]), origins: ['old-10'] }],
      [toRouterKey('10.0.0.1'), { sources: new Set([toVtepSource(host)]), origins: ['old-10'] }],
    ])
  const probesOf = (host: string) => ({ [host]: 'a []', peer: `b [{"targetHostname":"${host}"}]` })
  await applyBaselineEdit(store.admin, Baseline.of(new Map()).planEdit(expectOf('old-1'), false)!)
  await store.admin.hset(keys.probes, probesOf('old-1'))
  const labels = { cli: { 'old-1': { rack: 'r1' } }, ansible: { 'old-1.example.net': { role: 'web' } } }
  await store.admin.hset(keys.labels, { revision: 'first', text: JSON.stringify(labels) })
  await first.stop()
  const start = await notifier.lastEntryId()
  startAgent('one', 'new-1', 'swp2', first.paths)
  const listAgents = () => reader.agents((name) => name.endsWith('-1'))
  await expect.poll(() => readRequest('old-1'), FAST_POLL).toMatch(/^new-1 /)
  expect(await listAgents()).toMatchObject([{ hostname: 'old-1' }])
  await expect.poll(() => grant().then(() => readPorts('new-1')), FAST_POLL).toEqual(['swp2'])

  expect(await listAgents()).toMatchObject([
    { hostname: 'new-1', formerName: 'old-1', labels: { rack: 'r1', role: 'web' } },
  ])
  expect(await store.admin.keys('*:old-1')).toEqual([])
  expect(Baseline.of(await reader.baseline()).expectations).toEqual(expectOf('new-1'))
  expect(await store.admin.hgetall(keys.probes)).toEqual(probesOf('new-1'))
  const entries = await notifier.log.readAfter(start, 100)
  expect(entries.slice(1, 3)).toMatchObject([
    { host: 'old-1', text: 'X\tdecommissioned' },
    { host: 'new-1', text: expect.stringMatching(/^P\tport\tswp1\t\{/) },
  ])
  expect(entries.flatMap(extractEvents)).toMatchObject([
    { event: { severity: 'INFO', message: expect.stringContaining('new-1: was renamed from old-1') } },
  ])
})

test('retires the default hostname of a node that gets its real one', async () => {
  const first = await startReporting('one', 'sonic')
  await first.stop()
  startAgent('one', 'named', 'swp2', first.paths)
  await expect.poll(() => grant().then(() => readPorts('named')), FAST_POLL).toEqual(['swp2'])
  expect(await readPorts('sonic')).toEqual([])
})

test('an indistinguishable clone becomes a new host beside its living original', async () => {
  const first = await startReporting('one', 'original')
  startAgent('one', 'twin', 'swp2', cloneState(first.paths))
  await expect.poll(() => readRequest('original'), FAST_POLL).toMatch(/^twin /)
  await grant()
  expect(await readPorts('twin')).toEqual([])
  const expired = (await readRequest('original'))!.replace(/ \d+/, ` ${Date.now() - 20_000}`)
  await store.admin.hset(getKeys().renames, 'original', expired)
  await expect.poll(() => grant().then(() => readPorts('twin')), FAST_POLL).toEqual(['swp2'])
  expect(await readPorts('original')).toEqual(['swp1'])
})

test('a grant that comes too late, as after a failover, keeps what the new name has reported', async () => {
  const first = await startReporting('one', 'early')
  await first.stop()
  const renamed = startAgent('one', 'late', 'swp2', first.paths)
  await expect.poll(() => readRequest('early'), FAST_POLL).toMatch(/^late /)
  const request = (await readRequest('early'))!
  const since = Date.now() - 20_000
  const expire = () =>
    store.admin.hset(getKeys().renames, 'early', request.replace(/ \d+ \d+/, ` ${since} ${Date.now()}`))
  await store.admin.hset(getKeys().agent('early'), 'seen', since)
  await expire()
  await expect.poll(() => readPorts('late'), FAST_POLL).toEqual(['swp2'])
  await renamed.stop()
  await expire()
  await grant()
  expect([await readPorts('early'), await readPorts('late')]).toEqual([['swp1'], ['swp2']])
})

test.each([
  ['another machine', 'two', 'kept1'],
  ['another secret', 'one', 'kept2'],
])('an agent with %s does not retire a stopped host', async (_, machine, host) => {
  const first = await startReporting('one', host)
  await first.stop()
  const paths = cloneState(first.paths)
  if (machine === 'one') writeFileSync(paths.agentSecret, 'x'.repeat(43))
  startAgent(machine, `${host}b`, 'swp2', paths)
  await expect.poll(() => grant().then(() => readPorts(`${host}b`)), FAST_POLL).toEqual(['swp2'])
  expect(await readPorts(host)).toEqual(['swp1'])
})

test("a rename does not take another agent's name", async () => {
  const [first] = await Promise.all([startReporting('one', 'mine'), startReporting('two', 'taken')])
  await first.stop()
  const renamed = startAgent('one', 'taken', 'swp2', first.paths)
  await expect.poll(() => grant().then(() => renamed.status()?.state), FAST_POLL).toBe('refused')
  expect([await readPorts('mine'), await readPorts('taken')]).toEqual([['swp1'], ['swp1']])
})
