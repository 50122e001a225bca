import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { noteNodeCount } from '../../../../src/query/service/memory.ts'
import { WorkerPool } from '../../../../src/query/service/worker-pool.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

/** Returns a function that runs fake tasks together, and resolves to the number of each one's fake thread. */
function createPool() {
  let count = 0
  const pool = new WorkerPool(() => ({ id: ++count, isHeavy: false }))
  const run = ([kind, ms, isHeavy]) =>
    pool
      .run(kind, async (worker) => {
        await new Promise((resolve) => setTimeout(resolve, Math.abs(ms)))
        if (ms < 0) throw new Error('failed')
        worker.isHeavy ||= isHeavy
        return worker.id
      })
      .catch(({ message }) => message)
  return async (...tasks) => (await Promise.all([Promise.all(tasks.map(run)), vi.runAllTimersAsync()]))[0]
}

test('quick tasks share a thread, also after a failure', async () => {
  expect(await createPool()(['past', -50], ['topology', 50], ['scrape', 50])).toEqual(['failed', 1, 1])
})

test('no task waits for a slow one, and the extra thread falls idle afterward', async () => {
  const run = createPool()
  expect(await run(['past', 50_000], ['topology', 50])).toEqual([1, 2])
  expect(await run(['past', 50], ['topology', 50])).toEqual([1, 1])
})

test('a thread with much data serves only the kind of task that loaded it', async () => {
  const run = createPool()
  await run(['topology', 50, true])
  expect(await run(['past', 50], ['topology', 50], ['scrape', 50])).toEqual([2, 1, 2])
})

test('in a large network, two tasks find their threads started, and neither waits for the other', async () => {
  noteNodeCount(1000)
  onTestFinished(() => noteNodeCount(0))
  const workers = []
  const pool = new WorkerPool(() => {
    const worker = {
      isHeavy: false,
      isStarted: false,
      start: () => Object.assign(worker, { isStarted: true }),
    }
    workers.push(worker)
    return worker
  })
  pool.keepReady()
  workers[1].isStarted = false
  pool.keepReady()
  expect(workers.map(({ isStarted }) => isStarted)).toEqual([true, true])

  const busy = []
  for (const kind of ['topology', 'past']) pool.run(kind, (worker) => new Promise(() => busy.push(worker)))
  await vi.advanceTimersByTimeAsync(0)
  expect(busy.map((worker) => workers.indexOf(worker))).toEqual([0, 1])
})
