import { cpSync, mkdirSync } from 'node:fs'
import { dirname } from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { Agent } from '../../../src/agent/agent.ts'
import { readFileIfExists } from '../../../src/platform/files.ts'
import { type Paths, resolvePaths } from '../../../src/platform/paths.ts'
import { REDIS_PORT } from '../../../src/store/client/constants.ts'
import { buildStoreKeys } from '../../../src/store/client/keys.ts'
import { freshFolder, recordingLog, sampleTable } from '../../support/agent/helpers.ts'
import { startStore } from '../../support/redis.ts'

const often = { interval: 20 }
let store: Awaited<ReturnType<typeof startStore>>

beforeAll(async () => {
  store = await startStore()
})
afterAll(() => store.stop())

/** A real agent on a machine of its own, which has one port of that name. */
function agentOn(machine: string, host: string, port: string, paths: Paths = resolvePaths(freshFolder())) {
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
    createSource: (onRows) => {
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

/** The files of a node that was made from an image in which this agent has run. */
function cloneOf(paths: Paths): Paths {
  const clone = resolvePaths(freshFolder())
  mkdirSync(dirname(clone.agentState), { recursive: true })
  for (const file of ['agentState', 'agentSecret'] as const) cpSync(paths[file], clone[file])
  return clone
}

const portsOf = async (host: string) =>
  Object.keys(await store.admin.hgetall(buildStoreKeys(store.secrets.prefix).state('port', host)))

test('76: of two machines of one image and one name the second is refused, and its rows are not taken', async () => {
  const first = agentOn('one', 'leaf01', 'swp1')
  await expect.poll(() => portsOf('leaf01'), often).toEqual(['swp1'])
  const second = agentOn('two', 'leaf01', 'swp2', cloneOf(first.paths))
  expect(second.log.lines[0]).toBe(
    'WARNING: the files of this agent were made on another machine: it gets an identity of its own',
  )
  expect(second.id()).not.toBe(first.id())
  await expect.poll(() => second.status()?.state, often).toBe('refused')
  expect(second.status()!.sentence).toMatch(/^leaf01 belongs to another agent\. /)
  const [secret, other] = [first, second].map(({ paths }) => readFileIfExists(paths.agentSecret))
  expect(secret).toMatch(/^[\w-]{43}\n$/)
  expect(other).not.toBe(secret)
  expect(await portsOf('leaf01')).toEqual(['swp1'])
  await expect.poll(() => first.status()!.state, often).toBe('connected')
  // A store that is late once is another matter.
  const warnings = first.log.lines.filter((line) => line.startsWith('WARNING'))
  expect(warnings.filter((line) => !line.includes('did not answer'))).toEqual([])
})

test('a name that nodes have until they are named is nobody’s own', async () => {
  const first = agentOn('one', 'localhost', 'swp1')
  await expect.poll(() => portsOf('localhost'), often).toEqual(['swp1'])
  const keys = buildStoreKeys(store.secrets.prefix)
  expect(await store.admin.hexists(keys.owners, 'localhost')).toBe(0)
  // It is named, and the next one comes.
  await first.stop()
  await store.admin.hset(keys.agent('localhost'), 'seen', Date.now() - 100_000)
  agentOn('two', 'localhost', 'swp2')
  await expect.poll(() => portsOf('localhost'), often).toEqual(['swp2'])
})

test('76: two that nothing tells apart take turns, and both say so', async () => {
  const first = agentOn('', 'leaf02', 'swp1')
  await expect.poll(() => portsOf('leaf02'), often).toEqual(['swp1'])
  const second = agentOn('', 'leaf02', 'swp2', cloneOf(first.paths))
  const says = expect.stringMatching(/^WARNING: another agent or connection writes for leaf02 now/)
  await expect.poll(() => first.log.lines, often).toContainEqual(says)
  await expect.poll(() => second.log.lines, often).toContainEqual(says)
})
