import { once } from 'node:events'
import { expect, it, onTestFinished, vi } from 'vitest'
import { parseInWorker } from '../../../../src/admin/uploads/parse-worker.ts'

function createGraph(count: number): string {
  const edges = Array.from({ length: count }, (_, i) => `leaf${i}:swp1 -- spine${i}:swp1\n`)
  return `graph {\n${edges.join('')}}`
}

it('parses a blueprint in a thread, and passes on its issues', async () => {
  expect(await parseInWorker('blueprint', 'a.dot', 'graph { a:1 -- b:1 a:2 -- unconnected }')).toEqual({
    cables: [['a', '1', 'b', '1']],
    skippedPorts: 1,
    warnings: [],
  })
  await expect(parseInWorker('blueprint', 'a.dot', 'graph {\n a -- b }')).rejects.toMatchObject({
    lines: [expect.stringMatching(/^a\.dot, line 2: /)],
  })
})

it.each([
  [{ timeoutMs: 50, heapMiB: 512 }, 'parsing needs more than 0.05 s'],
  [{ timeoutMs: 30_000, heapMiB: 24 }, 'parsing needs more than 24 MiB of memory'],
])('refuses a file beyond the limits %j', async (limits, message) => {
  await expect(parseInWorker('blueprint', 'a.dot', createGraph(50_000), limits)).rejects.toThrow(message)
  expect(await parseInWorker('blueprint', 'b.dot', createGraph(1))).toMatchObject({ skippedPorts: 0 })
})

it('keeps the thread for files that follow each other, and ends it when it is idle', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  onTestFinished(() => void vi.useRealTimers())
  const workers = []
  const recordWorker = (worker) => workers.push(worker)
  process.on('worker', recordWorker)
  onTestFinished(() => void process.off('worker', recordWorker))
  // No other test has left a thread with this limit.
  const parse = () => parseInWorker('blueprint', 'a.dot', createGraph(2), { timeoutMs: 30_000, heapMiB: 256 })

  const [first, second] = await Promise.all([parse(), parse()])
  expect(second).toEqual(first)
  expect(workers).toHaveLength(1)
  const exited = once(workers[0], 'exit')
  vi.advanceTimersByTime(60_000)
  await exited
  expect(await parse()).toEqual(first)
  expect(workers).toHaveLength(2)
})
