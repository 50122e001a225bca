import { getHeapStatistics, setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { loadMallocControl } from '../native/malloc.ts'
import { SWEEP_INTERVAL_MS } from './background-loop.ts'

const MIB = 2 ** 20
/** A release costs 50 ms, so it waits until the process has grown by this much. */
const MIN_GROWTH_BYTES = 12 * MIB
/** A process that uses a larger share of a core is at work, and needs its memory again. */
const MAX_IDLE_CPU_SHARE = 0.1
/** A larger heap would pause the process for too long. */
const MAX_HEAP_BYTES = 96 * MIB
/** A release discards compiled code, which a daemon needs again while its cluster forms or recovers. */
const MIN_UPTIME_S = 50

let collect: ((options: object) => void) | undefined

/** @param isCompacting also returns fragmented pages and the unused young generation, which takes longer */
export function collectGarbage(isCompacting: boolean): void {
  if (!collect) setFlagsFromString('--expose-gc')
  collect ??= runInNewContext('gc') as NonNullable<typeof collect>
  collect({ type: 'major', execution: 'sync', flavor: isCompacting ? 'last-resort' : 'regular' })
}

/**
 * Returns the memory that a daemon's start or a burst of work has left, once the daemon is idle. V8 collects
 * only while it allocates, and glibc keeps what is freed.
 */
export function releaseMemoryWhenIdle(): void {
  // A young generation of a few megabytes is collected sooner than other threads can be woken to help.
  setFlagsFromString('--no-parallel-scavenge')
  let keptBytes = 0
  let lastUsage = process.cpuUsage()
  setInterval(async () => {
    const { user, system } = process.cpuUsage(lastUsage)
    lastUsage = process.cpuUsage()
    const isIdle = (user + system) / 1000 < MAX_IDLE_CPU_SHARE * SWEEP_INTERVAL_MS
    if (!isIdle || process.uptime() < MIN_UPTIME_S) return
    if (process.memoryUsage.rss() < keptBytes + MIN_GROWTH_BYTES) return
    if (getHeapStatistics().used_heap_size > MAX_HEAP_BYTES) return
    const malloc = await loadMallocControl().catch(() => undefined)
    collectGarbage(true)
    malloc?.trim()
    keptBytes = process.memoryUsage.rss()
  }, SWEEP_INTERVAL_MS).unref()
}
