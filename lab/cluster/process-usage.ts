import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { ServiceName } from '../../src/base/platform/daemon/supervisor.ts'
import { readFileIfExists } from '../../src/base/platform/files.ts'
import type { LabServer } from './server.ts'

/** A process's CPU time, including exited children, and its current and peak RSS. */
export interface ProcessUsage {
  readonly cpuSeconds: number
  readonly residentBytes: number
  readonly peakResidentBytes: number
}

/** USER_HZ on every Linux architecture that Node supports. */
const TICKS_PER_SECOND = 100

/** Throws if the process does not exist. */
export function readUsage(pid: number): ProcessUsage {
  const stat = readFileSync(`/proc/${pid}/stat`, 'utf8')
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
  const ticks = [11, 12, 13, 14].reduce((sum, i) => sum + Number(fields[i]), 0)
  const status = readFileSync(`/proc/${pid}/status`, 'utf8')
  const bytes = (name: string) =>
    Number(new RegExp(`^${name}:\\s+(\\d+) kB$`, 'm').exec(status)?.[1] ?? 0) * 1024
  return {
    cpuSeconds: ticks / TICKS_PER_SECOND,
    residentBytes: bytes('VmRSS'),
    peakResidentBytes: bytes('VmHWM'),
  }
}

export interface ProcessMemory {
  readonly residentBytes: number
  /** The PSS, in which the processes that share a page each have a part of it. */
  readonly proportionalBytes: number
  /** The part that is backed by no file, and so is shared with no other program. */
  readonly anonymousBytes: number
}

export function readMemory(pid: number): ProcessMemory {
  const rollup = readFileSync(`/proc/${pid}/smaps_rollup`, 'utf8')
  const bytes = (name: string) => 1024 * Number(new RegExp(`^${name}:\\s+(\\d+) kB$`, 'm').exec(rollup)?.[1])
  return { residentBytes: bytes('Rss'), proportionalBytes: bytes('Pss'), anonymousBytes: bytes('Anonymous') }
}

export interface SchedulerUsage {
  readonly cpuSeconds: number
  /** How often a thread has gone to sleep. */
  readonly wakeUps: number
}

/** Adds up a process's living threads. The scheduler counts nanoseconds, where `readUsage` has 10 ms. */
export function readSchedulerUsage(pid: number): SchedulerUsage {
  let cpuSeconds = 0
  let wakeUps = 0
  for (const id of readdirSync(`/proc/${pid}/task`)) {
    const read = (name: string) => readFileIfExists(`/proc/${pid}/task/${id}/${name}`) ?? ''
    cpuSeconds += Number(read('schedstat').split(' ')[0]) / 1e9
    wakeUps += Number(/^voluntary_ctxt_switches:\s+(\d+)/m.exec(read('status'))?.[1] ?? 0)
  }
  return { cpuSeconds, wakeUps }
}

/** Throws if the service was never started. */
export function readPid(server: LabServer, service: ServiceName): number {
  return Number(readFileSync(join(server.paths.pids, service), 'utf8').split(' ')[0])
}

/** Starts measuring CPU. The returned function gives each process's fraction of a core since this call. */
export function startCpuMeter(pids: ReadonlyMap<string, number>): () => Map<string, number> {
  const startedAt = performance.now()
  const before = new Map([...pids].map(([name, pid]) => [name, readUsage(pid).cpuSeconds]))
  return () => {
    const seconds = (performance.now() - startedAt) / 1000
    return new Map(
      [...pids].map(([name, pid]) => [name, (readUsage(pid).cpuSeconds - before.get(name)!) / seconds]),
    )
  }
}

/** Like `startCpuMeter`, for the threads of a process. Threads of the same name are added up. */
export function startThreadMeter(pid: number): () => Map<string, number> {
  const readThreads = () =>
    readdirSync(`/proc/${pid}/task`).flatMap((id) => {
      const stat = readFileIfExists(`/proc/${pid}/task/${id}/stat`)
      if (stat === undefined) return []
      const nameEnd = stat.lastIndexOf(')')
      const fields = stat.slice(nameEnd + 2).split(' ')
      const seconds = (Number(fields[11]) + Number(fields[12])) / TICKS_PER_SECOND
      return { id, name: stat.slice(stat.indexOf('(') + 1, nameEnd), seconds }
    })
  const startedAt = performance.now()
  const before = new Map(readThreads().map(({ id, seconds }) => [id, seconds]))
  return () => {
    const elapsedSeconds = (performance.now() - startedAt) / 1000
    const used = new Map<string, number>()
    for (const { id, name, seconds } of readThreads()) {
      const share = (seconds - (before.get(id) ?? 0)) / elapsedSeconds
      if (share > 0) used.set(name, (used.get(name) ?? 0) + share)
    }
    return used
  }
}

export function formatCpuUsage(used: ReadonlyMap<string, number>): string {
  return [...used]
    .map(([name, share]) => `${name} ${(share * 100).toFixed(share < 0.1 ? 1 : 0)} %`)
    .join(', ')
}
