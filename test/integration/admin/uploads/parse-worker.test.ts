import { expect, it } from 'vitest'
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
})
