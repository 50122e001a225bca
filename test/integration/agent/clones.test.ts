import { cpSync, mkdirSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { Agent } from '../../../src/agent/agent.ts'
import { readFileIfExists } from '../../../src/platform/files.ts'
import { type InstallPaths, resolvePaths } from '../../../src/platform/paths.ts'
import { REDIS_PORT } from '../../../src/store/client/constants.ts'
import { buildStoreKeys } from '../../../src/store/client/keys.ts'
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
  const [secret, other] = [first, second].map(({ paths }) => readFileIfExists(paths.agentSecret))
  expect(secret).toMatch(/^[\w-]{43}\n$/)
  expect(other).not.toBe(secret)
  expect(await readPorts('leaf01')).toEqual(['swp1'])
  await expect.poll(() => first.status()!.state, FAST_POLL).toBe('connected')
  // An occasional slow response from the store is unrelated.
  const warnings = first.log.lines.filter((line) => line.startsWith('WARNING'))
  expect(warnings.filter((line) => !line.includes('did not respond'))).toEqual([])
})

test('does not reserve a default hostname for any agent', async () => {
  const first = startAgent('one', 'localhost', 'swp1')
  await expect.poll(() => readPorts('localhost'), FAST_POLL).toEqual(['swp1'])
  const keys = buildStoreKeys(store.secrets.prefix)
  expect(await store.admin.hexists(keys.owners, 'localhost')).toBe(0)
  // The first node gets its real name, and the next unnamed node appears.
  await first.stop()
  await store.admin.hset(keys.agent('localhost'), 'seen', Date.now() - 100_000)
  startAgent('two', 'localhost', 'swp2')
  await expect.poll(() => readPorts('localhost'), FAST_POLL).toEqual(['swp2'])
})

test('enrolls a node that has a default hostname with its token', async () => {
  const keys = buildStoreKeys(store.secrets.prefix)
  await store.admin.hset(keys.enrolment, 'choice', 'token')
  onTestFinished(() => store.admin.del(keys.enrolment))
  await store.admin.hset(keys.enrolmentTokens, hashEnrollmentToken('enrol_x'), '{}')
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
