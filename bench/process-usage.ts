import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { LabServer } from '../lab/cluster/server.ts'
import type { ServiceName } from '../src/platform/daemon/supervisor.ts'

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

export function formatCpuUsage(used: ReadonlyMap<string, number>): string {
  return [...used]
    .map(([name, share]) => `${name} ${(share * 100).toFixed(share < 0.1 ? 1 : 0)} %`)
    .join(', ')
}
