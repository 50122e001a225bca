/** Keeps netqd small on a small network, and fast on a large one. */

import { getHeapStatistics, setFlagsFromString } from 'node:v8'
import { getEnvironmentData, setEnvironmentData } from 'node:worker_threads'
import { collectGarbage } from '../../base/platform/daemon/idle-memory.ts'
import { optimizeOnlyHotCode } from '../../base/platform/daemon/optimization.ts'
import { loadMallocControl } from '../../base/platform/native/malloc.ts'
import { readThreadCpuMs } from '../../base/platform/thread-cpu.ts'

const MIB = 2 ** 20
/** A thread that holds more has the data of a large network or query. */
export const HEAVY_HEAP_BYTES = 96 * MIB
/** A thread is collected after this much growth. A heavy one takes longer, and so is collected less often. */
const MAX_GROWTH_BYTES = { light: 8 * MIB, heavy: 128 * MIB }
/** A collection stops the checks for 0.8 s per GB, so a very large model must also grow by this share. */
const MIN_GROWTH_SHARE = 0.15
/**
 * With the settings for a large process, even a small network takes up to 450 MiB. A lower limit would keep
 * those settings on after one peak.
 */
const LARGE_PROCESS_BYTES = 512 * MIB
/** With more, netqd needs its full speed from the start. */
const MAX_SMALL_NODES = 50
/**
 * V8 starts no full collection in a new thread until its old generation has this size. A worker that streams
 * the rows of a large network has a small live heap, which would otherwise be collected ten times per second.
 */
const INITIAL_OLD_SPACE_MIB = { small: 32, large: 64 }
/** The main thread is tidied this long after work has begun. */
const CONTROL_DELAY_MS = 500
/** Only a compacting collection returns fragmented pages. It also discards code, which is compiled again. */
const COMPACTION_DELAY_MS = { first: 50_000, later: 120_000 }
/** A compaction costs 50 ms, so it waits until the heap has grown by this much. */
const MIN_COMPACTED_BYTES = 2 * MIB
/** In a small process, a task that has taken this much returns it at once, before another peak adds to it. */
const MAX_LEFTOVER_BYTES = 20 * MIB
/** A busy thread would spend a fifth of its time on these collections, and V8 has its own. */
const MAX_COLLECTION_SHARE = 0.01
/** What a thread allocates at its start is mostly code and schemas, which stay. */
const FIRST_COLLECTION_DELAY_MS = 15_000

/** Spaces the forced collections of a light thread. Times are in milliseconds on a monotonic clock. */
export class CollectionPacer {
  private nextAt: number

  constructor(startedAt: number) {
    this.nextAt = startedAt + FIRST_COLLECTION_DELAY_MS
  }

  allows(now: number): boolean {
    return now >= this.nextAt
  }

  /** @param cpuMs its CPU time. Its wall time would let garbage pile up whenever the machine is busy. */
  recordCollection(startedAt: number, cpuMs: number): void {
    this.nextAt = startedAt + cpuMs / MAX_COLLECTION_SHARE
  }
}

/** Returns a counter that the main thread shares with its workers. */
function shareCounter(name: string): Int32Array {
  const counter =
    (getEnvironmentData(name) as Int32Array | undefined) ?? new Int32Array(new SharedArrayBuffer(4))
  setEnvironmentData(name, counter)
  return counter
}

const pacer = new CollectionPacer(performance.now())
/** The main thread counts the nodes, and each worker thread decides on its own collections. */
const nodeCount = shareCounter('netqd node count')
let keptBytes = 0
let compactionDueAt = performance.now() + COMPACTION_DELAY_MS.first
let compactedBytes = 0
let control: (() => void) | undefined
let controlTimer: NodeJS.Timeout | undefined

export const isNetworkLarge = (): boolean => nodeCount[0]! > MAX_SMALL_NODES

export const isProcessSmall = (): boolean =>
  !isNetworkLarge() && process.memoryUsage.rss() < LARGE_PROCESS_BYTES

export function noteNodeCount(count: number): void {
  const wasLarge = isNetworkLarge()
  nodeCount[0] = count
  // A thread that starts meanwhile would have the slow settings of a small process.
  if (isNetworkLarge() && !wasLarge) control?.()
  else scheduleMemoryControl()
}

/** Call it in the main thread whenever it or a worker has done some work. */
export function scheduleMemoryControl(): void {
  if (!control || controlTimer) return
  controlTimer = setTimeout(() => {
    controlTimer = undefined
    control?.()
  }, CONTROL_DELAY_MS).unref()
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
  const leftoverBytes = heap.total_physical_size - Math.max(compactedBytes, keptBytes)
  const isBloated =
    (!isRecurring && leftoverBytes >= MAX_LEFTOVER_BYTES && isProcessSmall()) ||
    (!isRecurring && heap.total_heap_size + heap.external_memory >= HEAVY_HEAP_BYTES) ||
    (isLight &&
      performance.now() > compactionDueAt &&
      heap.total_physical_size > compactedBytes + MIN_COMPACTED_BYTES)
  keptBytes = Math.min(keptBytes, measureHeap())
  const startedAt = performance.now()
  const growthBytes = Math.max(MAX_GROWTH_BYTES[isLight ? 'light' : 'heavy'], MIN_GROWTH_SHARE * keptBytes)
  const hasGrown = measureHeap() >= keptBytes + growthBytes
  const mustWait = isLight && isRecurring && !pacer.allows(startedAt)
  if (!isBloated && (!hasGrown || mustWait)) return
  const cpuBeforeMs = readThreadCpuMs()
  collectGarbage(isBloated)
  pacer.recordCollection(startedAt, readThreadCpuMs() - cpuBeforeMs)
  keptBytes = measureHeap()
  if (!isBloated) return
  compactionDueAt = performance.now() + COMPACTION_DELAY_MS.later
  compactedBytes = getHeapStatistics().total_physical_size
}

/** Call it once, in the main thread. The settings apply to all threads. */
export async function startMemoryControl(): Promise<void> {
  const setYoungGrowth = (factor: number) => setFlagsFromString(`--semi-space-growth-factor=${factor}`)
  const setInitialOldSpace = (mib: number) => setFlagsFromString(`--initial-old-space-size=${mib}`)
  setYoungGrowth(1)
  setInitialOldSpace(INITIAL_OLD_SPACE_MIB.small)
  const malloc = await loadMallocControl()
  let wasSmall: boolean | undefined
  control = () => {
    const isSmall = isProcessSmall()
    if (isSmall) {
      releaseGarbage(true)
      malloc.trim()
    }
    if (isSmall === wasSmall) return
    wasSmall = isSmall
    setYoungGrowth(isSmall ? 1 : 2)
    setInitialOldSpace(INITIAL_OLD_SPACE_MIB[isSmall ? 'small' : 'large'])
    optimizeOnlyHotCode(isSmall)
    // A small young generation is collected sooner than other threads can be woken to help.
    setFlagsFromString(isSmall ? '--no-parallel-scavenge' : '--parallel-scavenge')
    malloc.setThreshold(isSmall ? MIB / 4 : 8 * MIB)
  }
  control()
}
