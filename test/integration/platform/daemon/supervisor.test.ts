import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterEach, beforeEach, expect, it, onTestFinished } from 'vitest'
import { findProcessesUnder, removeFolder } from '../../../../lab/util/cleanup.ts'
import {
  createChildProcessSupervisor,
  type ServiceSupervisor,
} from '../../../../src/platform/daemon/supervisor.ts'
import { resolvePaths } from '../../../../src/platform/paths.ts'
import { until } from '../../../support/until.ts'

let root = ''
const starter = (): ServiceSupervisor => createChildProcessSupervisor(resolvePaths(root))

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'services-'))
  const { redisConfig } = resolvePaths(root)
  mkdirSync(dirname(redisConfig), { recursive: true })
  // A second Redis replaces the socket of the first and runs as well: only the starters keep it out.
  writeFileSync(redisConfig, `port 0\nunixsocket ${root}/redis.sock\nsave ""\n`)
})

afterEach(async () => {
  // Also those that no file knows.
  await removeFolder(root)
})

it('a service that many start at the same time runs once, and all of them find it', async () => {
  // All of them come to the point where each looks whether it runs, before any goes on.
  const { pids } = resolvePaths(root)
  mkdirSync(pids, { recursive: true })
  const gate = spawn('flock', [pids, 'sh', '-c', 'echo shut; exec cat'], {
    stdio: ['pipe', 'pipe', 'inherit'],
  })
  onTestFinished(() => void gate.stdin.end())
  await once(gate.stdout, 'data')
  const starters = Array.from({ length: 8 }, starter)
  const started = Promise.all(starters.map((one) => one.start('redis')))
  await until('each waits, a shell and its flock', () => findProcessesUnder(root).length === 16)
  gate.stdin.end()
  await started
  const found = await Promise.all(starters.map(async (one) => (await one.running('redis'))!.pid))
  expect(new Set(found).size).toBe(1)
  await until('only that one runs', () => findProcessesUnder(root).join() === `${found[0]}`)
})

it('a service that is restarted while another waits for its end is found', async () => {
  const [one, other] = [starter(), starter()]
  await one.start('redis')
  for (let times = 0; times < 10; times++) {
    const { pid: before } = (await one.running('redis'))!
    const stopped = one.stop('redis')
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
