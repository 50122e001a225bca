import { setImmediate as yieldToEventLoop } from 'node:timers/promises'
import { readThreadCpuMs } from '../../base/platform/thread-cpu.ts'
import type { TracedPaths, TraceSearch } from '../../network/evaluate/trace-search.ts'

/** Limits the work per trace: any host can report state that yields endless paths. */
export const MAX_TRACE_CPU_MS = 5000
/** Limits the duration on a busy machine, after which the client has given up. */
export const MAX_TRACE_WALL_MS = 20_000
/** The search yields to the event loop this often. */
const TIME_SLICE_MS = 10

/** The latest result of real pings along a trace. */
export interface ProbeEvidence {
  readonly hostname: string
  readonly source: string
  readonly target: string
  /** `ok`, `lossy` or `down`. */
  readonly state: string
  readonly lossPercent: number | null
  readonly rttMs: number | null
  /** In seconds since the epoch. */
  readonly lastChanged: number
}

/** The recent errors and drops of a port, of all its traffic. */
export interface LinkErrors {
  readonly hostname: string
  readonly interface: string
  /** The IDs of the paths that use the port. */
  readonly paths: readonly number[]
  /** The period that the counts cover. */
  readonly seconds: number
  readonly rxErrors: number
  readonly rxDrops: number
  readonly txErrors: number
  readonly txDrops: number
}

export interface TraceResult extends TracedPaths {
  readonly probe?: ProbeEvidence
  /** Absent if no port on the paths is known to have any. */
  readonly linkErrors?: readonly LinkErrors[]
}

/** Runs a search within the time limits. */
export async function runSearch(search: TraceSearch): Promise<TraceResult> {
  const startedMs = performance.now()
  const cpuStartMs = readThreadCpuMs()
  let lastYieldMs = startedMs
  let isLate = false
  for (;;) {
    const { done, value } = search.next(isLate)
    if (done) return value
    const now = performance.now()
    if (now - lastYieldMs < TIME_SLICE_MS) continue
    isLate = readThreadCpuMs() - cpuStartMs > MAX_TRACE_CPU_MS || now - startedMs > MAX_TRACE_WALL_MS
    await yieldToEventLoop()
    lastYieldMs = performance.now()
  }
}
