import { once } from 'node:events'
import { Worker } from 'node:worker_threads'
import { expect, it, onTestFinished, vi } from 'vitest'
import { CollectionPacer, isProcessSmall, noteNodeCount } from '../../../../src/query/service/memory.ts'

it.each([
  ['a small network that the large settings have inflated', 14, 440, true],
  ['few nodes with large tables', 14, 600, false],
  ['many nodes', 100, 150, false],
])('chooses the memory settings for %s', (_, nodes, mib, isSmall) => {
  const rss = vi.spyOn(process.memoryUsage, 'rss').mockReturnValue(mib * 2 ** 20)
  onTestFinished(() => rss.mockRestore())
  noteNodeCount(nodes)
  expect(isProcessSmall()).toBe(isSmall)
})

it('tells a running worker thread that the network has become large', async () => {
  noteNodeCount(14)
  const source = new URL('../../../../src/query/service/memory.ts', import.meta.url)
  const script = `
    const { parentPort } = require('node:worker_threads')
    import('${source}').then(({ isNetworkLarge }) =>
      parentPort.on('message', () => parentPort.postMessage(isNetworkLarge())))`
  const worker = new Worker(script, { eval: true })
  onTestFinished(() => worker.terminate())
  const ask = () => {
    worker.postMessage('')
    return once(worker, 'message')
  }
  expect(await ask()).toEqual([false])
  noteNodeCount(100)
  expect(await ask()).toEqual([true])
})

it('forced collections wait for the start to end, and then take at most MAX_COLLECTION_SHARE of the time', () => {
  const pacer = new CollectionPacer(1000)
  expect([15_999, 16_000].map((now) => pacer.allows(now))).toEqual([false, true])
  pacer.recordCollection(20_000, 50)
  expect([24_999, 25_000].map((now) => pacer.allows(now))).toEqual([false, true])
})
