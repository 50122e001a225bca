/** Keeps netqd small on a small network, and fast on a large one. */

import { getHeapStatistics, setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { loadMallocControl } from '../../platform/native/malloc.ts'

const MIB = 2 ** 20
/** A thread that holds more has the data of a large network or query. */
export const HEAVY_HEAP_BYTES = 96 * MIB
/** A thread is collected after this much growth. A heavy one takes longer, and so is collected less often. */
const MAX_GROWTH_BYTES = { light: 8 * MIB, heavy: 128 * MIB }
/**
 * With the settings for a large process, even a small network takes up to 450 MiB. A lower limit would keep
 * those settings on after one peak.
 */
const LARGE_PROCESS_BYTES = 512 * MIB
/** With more, netqd needs its full speed from the start. */
const MAX_SMALL_NODES = 50
const CONTROL_INTERVAL_MS = 500
/** Only a compacting collection returns fragmented pages. */
const COMPACTION_INTERVAL_MS = 30_000

let nodeCount = 0
let keptBytes = 0
let compactedAt = performance.now()
let collect: ((options: object) => void) | undefined

export const isProcessSmall = (): boolean =>
  nodeCount <= MAX_SMALL_NODES && process.memoryUsage.rss() < LARGE_PROCESS_BYTES

export function noteNodeCount(count: number): void {
  nodeCount = count
}

export function measureHeap(): number {
  const heap = getHeapStatistics()
  return heap.used_heap_size + heap.external_memory
}

/**
 * V8 collects only while it allocates, so the peaks of the idle threads would add up.
 * @param isRecurring the next task needs the same memory and compiled code again
 */
export function releaseGarbage(isRecurring: boolean): void {
  const heap = getHeapStatistics()
  const isLight = keptBytes < HEAVY_HEAP_BYTES / 2
  const isBloated =
    (!isRecurring && heap.total_heap_size + heap.external_memory >= HEAVY_HEAP_BYTES) ||
    (isLight && performance.now() - compactedAt > COMPACTION_INTERVAL_MS)
  keptBytes = Math.min(keptBytes, measureHeap())
  if (!isBloated && measureHeap() < keptBytes + MAX_GROWTH_BYTES[isLight ? 'light' : 'heavy']) return
  if (!collect) setFlagsFromString('--expose-gc')
  collect ??= runInNewContext('gc') as NonNullable<typeof collect>
  collect({ type: 'major', execution: 'sync', flavor: isBloated ? 'last-resort' : 'regular' })
  keptBytes = measureHeap()
  if (isBloated) compactedAt = performance.now()
}

/** Call it once, in the main thread. The settings apply to all threads. */
export async function startMemoryControl(): Promise<void> {
  const setYoungGrowth = (factor: number) => setFlagsFromString(`--semi-space-growth-factor=${factor}`)
  setYoungGrowth(1)
  const malloc = await loadMallocControl()
  let wasSmall: boolean | undefined
  setInterval(() => {
    const isSmall = isProcessSmall()
    if (isSmall) {
      releaseGarbage(true)
      malloc.trim()
    }
    if (isSmall === wasSmall) return
    wasSmall = isSmall
    setYoungGrowth(isSmall ? 1 : 2)
    malloc.setThreshold(isSmall ? MIB / 4 : 8 * MIB)
  }, CONTROL_INTERVAL_MS).unref()
}
