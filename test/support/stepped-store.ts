import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { onTestFinished, vi } from 'vitest'
import { FakeClocks } from '../../lab/faults/testbed/clocks.ts'
import { batchLineEncoders } from '../../src/protocol/core/batch.ts'
import { buildStoreKeys } from '../../src/store/client/keys.ts'
import { skip } from '../setup/skip.ts'
import { AGENT_SECRET } from './acceptance.ts'
import { startStore } from './redis.ts'

const readRealTime = Date.now
const readRealUptime = process.uptime
const DAY_MS = 86_400_000

/**
 * Starts a real Redis whose clock libfaketime steps, with one agent whose clock stays right. `Date.now` is
 * the clock of the server under test. The test lets time pass by moving all three.
 */
export async function startSteppedStore() {
  const directory = mkdtempSync(join(tmpdir(), 'clock-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const clocks = FakeClocks.create(directory)
  if (!clocks) return skip('there is no libfaketime (as root: apt-get install libfaketime)')
  const environment: NodeJS.ProcessEnv = { ...clocks.environment('master'), FAKETIME_NO_CACHE: '1' }
  for (const [name, value] of Object.entries(environment)) vi.stubEnv(name, value)
  const store = await startStore().finally(() => vi.unstubAllEnvs())
  onTestFinished(() => store.stop())
  const { admin: redis } = store
  // A jump makes every client look idle.
  await redis.config('SET', 'timeout', 0)
  const seconds = { passed: 0, master: 0, local: 0 }
  const trueNow = () => readRealTime() + 1000 * seconds.passed
  const masterNow = () => trueNow() + 1000 * seconds.master
  const spy = vi.spyOn(Date, 'now').mockImplementation(() => trueNow() + 1000 * seconds.local)
  const uptime = vi.spyOn(process, 'uptime').mockImplementation(() => readRealUptime() + seconds.passed)
  onTestFinished(() => {
    for (const mock of [spy, uptime]) mock.mockRestore()
  })
  /** Redis reads the file at every look at the clock, so it must never be empty. */
  const writeOffset = () => {
    const offset = seconds.passed + seconds.master
    const draft = join(directory, 'draft')
    writeFileSync(draft, `${offset < 0 ? '' : '+'}${offset}\n`)
    renameSync(draft, environment.FAKETIME_TIMESTAMP_FILE!)
  }
  const call = (name: string, ...args: (string | number)[]) => redis.call('FCALL', name, 0, ...args)
  let seq = 0
  const send = (payload: string) => call('netq_push', 'leaf01', 'bb', seq, ++seq, trueNow(), '', payload)
  await call('netq_hello', 'leaf01', 'aa', 'bb', trueNow(), AGENT_SECRET)
  return {
    handle: { redis, keys: buildStoreKeys(store.secrets.prefix) },
    directory,
    trueNow,
    call,
    send,
    /** Sets the errors of the clocks. The local one is wrong too if this server is the master. */
    setClocks(masterSeconds: number, localSeconds = 0): void {
      Object.assign(seconds, { master: masterSeconds, local: localSeconds })
      writeOffset()
    },
    pass(passedSeconds: number): void {
      seconds.passed += passedSeconds
      writeOffset()
    },
    /** Writes the master's heartbeat, which trims what is older than `retentionMs`. */
    beat: (retentionMs = DAY_MS, master = '10.0.0.5') =>
      call(
        'netq_marker',
        1,
        masterNow() - retentionMs,
        masterNow() - retentionMs,
        'failover',
        master,
        'master',
      ),
    setMtu: (mtu: number) => send(batchLineEncoders.put('link', 'swp1', `{"interface":"swp1","mtu":${mtu}}`)),
  }
}
