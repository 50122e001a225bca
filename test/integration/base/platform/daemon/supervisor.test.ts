import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterEach, beforeEach, expect, it, onTestFinished } from 'vitest'
import { findProcessesUnder, removeFolder } from '../../../../../lab/util/cleanup.ts'
import {
  createChildProcessSupervisor,
  type ServiceSupervisor,
} from '../../../../../src/base/platform/daemon/supervisor.ts'
import { resolvePaths } from '../../../../../src/base/platform/paths.ts'
import { isProcessAlive } from '../../../../../src/base/platform/process-identity.ts'
import { until } from '../../../../support/until.ts'

let root = ''
const createTestSupervisor = (): ServiceSupervisor => createChildProcessSupervisor(resolvePaths(root))

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'services-'))
  const { redisConfig } = resolvePaths(root)
  mkdirSync(dirname(redisConfig), { recursive: true })
  // A second Redis would replace the first one's socket and run, so only the supervisor can prevent it.
  writeFileSync(redisConfig, `port 0\nunixsocket ${root}/redis.sock\nsave ""\n`)
})

afterEach(async () => {
  // Also kills processes that have no pid file.
  await removeFolder(root)
})

it('concurrent starts run a service once, and every supervisor finds it', async () => {
  // Hold the lock until every launcher is waiting to check the pid file.
  const { pids } = resolvePaths(root)
  mkdirSync(pids, { recursive: true })
  const gate = spawn('flock', [pids, 'sh', '-c', 'echo shut; exec cat'], {
    stdio: ['pipe', 'pipe', 'inherit'],
  })
  onTestFinished(() => void gate.stdin.end())
  await once(gate.stdout, 'data')
  const supervisors = Array.from({ length: 8 }, createTestSupervisor)
  const started = Promise.all(supervisors.map((first) => first.start('redis')))
  await until(
    'all launcher shells and their flocks are waiting',
    () => findProcessesUnder(root).length === 16,
  )
  gate.stdin.end()
  await started
  const found = await Promise.all(supervisors.map(async (first) => (await first.running('redis'))!.pid))
  expect(new Set(found).size).toBe(1)
  await until('only one process remains', () => findProcessesUnder(root).join() === `${found[0]}`)
})

it('finds a service that was restarted while another supervisor waited for it to stop', async () => {
  const first = createTestSupervisor()
  const other = createTestSupervisor()
  await first.start('redis')
  for (let times = 0; times < 10; times++) {
    const { pid: before } = (await first.running('redis'))!
    const stopped = first.stop('redis')
    const after = async () => (await other.running('redis'))?.pid ?? before
    while ((await after()) === before) {
      await other.start('redis')
      await new Promise(setImmediate)
    }
    const started = await after()
    await stopped
    expect(await after()).toBe(started)
    expect(findProcessesUnder(root)).toEqual([started])
  }
})

it('starts a service whose killed process has not finished exiting', async () => {
  const supervisor = createTestSupervisor()
  await supervisor.start('redis')
  for (let times = 0; times < 10; times++) {
    const killed = await supervisor.running('redis')
    process.kill(killed!.pid, 'SIGKILL')
    await supervisor.start('redis')
    expect(isProcessAlive(killed!)).toBe(false)
    expect(await supervisor.running('redis')).toBeDefined()
  }
})
