import { expect, it, onTestFinished, vi } from 'vitest'
import { isProcessSmall, noteNodeCount } from '../../../../src/query/service/memory.ts'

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
