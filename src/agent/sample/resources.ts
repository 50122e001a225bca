import { readdirSync } from 'node:fs'
import { attempt } from '../../base/attempt.ts'
import type { ResourceSample, ServiceSample } from '../../protocol/stats/samples.ts'
import { DiskMeter } from './disks.ts'
import { readOrEmpty, toPercent } from './readings.ts'

/** Keeps a sample within the store's size limit. */
const MAX_SERVICES = 100

interface CpuTimes {
  readonly busy: number
  readonly total: number
}

/** Measures CPU, memory, filesystems and systemd services from /proc and /sys, without starting a process. */
export class ResourceMeter {
  private readonly root: string
  private readonly disks: DiskMeter
  private cpu: CpuTimes | undefined
  private serviceCpuUs = new Map<string, number>()
  private measuredAt = 0

  /** @param root the directory that contains proc and sys */
  constructor(root = '', mountsFile?: string) {
    this.disks = new DiskMeter(root, mountsFile)
    this.root = root
  }

  /** CPU use is relative to the previous call, so the first sample lacks it. */
  measure(now = performance.now()): ResourceSample {
    const memory = parseMemory(this.read('/proc/meminfo'), this.read('/proc/spl/kstat/zfs/arcstats'))
    const sample = {
      cpuPercent: this.measureCpu(),
      ...memory,
      ...this.disks.measure(),
      services: this.measureServices(now - this.measuredAt, memory.memoryTotalBytes),
    }
    this.measuredAt = now
    return sample
  }

  private measureCpu(): number | undefined {
    const before = this.cpu
    const after = parseCpuTimes(this.read('/proc/stat'))
    this.cpu = after
    if (!before || !after || after.total <= before.total) return undefined
    // The kernel's iowait can decrease.
    return Math.min(100, toPercent(Math.max(0, after.busy - before.busy), after.total - before.total))
  }

  /** Needs cgroup v2. Beyond the limit, the busiest services are kept. */
  private measureServices(elapsedMs: number, totalBytes: number | undefined): ServiceSample[] {
    const before = this.serviceCpuUs
    this.serviceCpuUs = new Map()
    const services = this.listServices('/sys/fs/cgroup/system.slice').map(([name, path]) => {
      const cpuUs = findNumber(this.read(`${path}/cpu.stat`), /^usage_usec (\d+)/m)
      if (cpuUs !== undefined) this.serviceCpuUs.set(name, cpuUs)
      // Negative after a restart, and NaN if either reading is missing.
      const usedUs = (cpuUs ?? Number.NaN) - (before.get(name) ?? Number.NaN)
      const memoryBytes = parseServiceMemory(this.read(`${path}/memory.stat`))
      return {
        name,
        cpuPercent: usedUs >= 0 && elapsedMs > 0 ? toPercent(usedUs, elapsedMs * 1000) : undefined,
        memoryBytes,
        memoryPercent:
          memoryBytes !== undefined && totalBytes ? toPercent(memoryBytes, totalBytes) : undefined,
      }
    })
    const toLoad = ({ cpuPercent = 0, memoryPercent = 0 }: ServiceSample) => cpuPercent + memoryPercent
    return services.sort((a, b) => toLoad(b) - toLoad(a)).slice(0, MAX_SERVICES)
  }

  /** Instances of a template, such as `frr@mgmt`, are in a slice of their own. */
  private listServices(slice: string): (readonly [name: string, path: string])[] {
    return attempt(() => readdirSync(this.root + slice), []).flatMap((entry) => {
      if (entry.endsWith('.slice')) return this.listServices(`${slice}/${entry}`)
      return entry.endsWith('.service')
        ? [[entry.replace(/\.service$/, ''), `${slice}/${entry}`] as const]
        : []
    })
  }

  private read(path: string): string {
    return readOrEmpty(this.root + path)
  }
}

function parseCpuTimes(procStat: string): CpuTimes | undefined {
  // The later columns, for guests, are already included in the first two.
  const ticks = /^cpu +([\d ]+)/.exec(procStat)?.[1]?.split(' ', 8).map(Number)
  if (!ticks) return undefined
  const total = ticks.reduce((sum, value) => sum + value)
  const [, , , idle = 0, iowait = 0] = ticks
  return { busy: total - idle - iowait, total }
}

/**
 * MemAvailable lacks the ZFS cache, which shrinks on demand, and the pool of huge pages. The pool is neither
 * used nor available: counting it as available would hide that ordinary programs have run out.
 */
function parseMemory(meminfo: string, arcstats: string): Omit<ResourceSample, 'disks' | 'services'> {
  const totalKib = findNumber(meminfo, /^MemTotal: +(\d+)/m)
  const availableKib = findNumber(meminfo, /^MemAvailable: +(\d+)/m)
  if (!totalKib || availableKib === undefined) return {}
  // Older kernels lack the sum over all page sizes.
  const hugeKib =
    findNumber(meminfo, /^Hugetlb: +(\d+)/m) ??
    (findNumber(meminfo, /^HugePages_Total: +(\d+)/m) ?? 0) *
      (findNumber(meminfo, /^Hugepagesize: +(\d+)/m) ?? 0)
  const cacheBytes =
    (findNumber(arcstats, /^size +\d+ +(\d+)/m) ?? 0) - (findNumber(arcstats, /^c_min +\d+ +(\d+)/m) ?? 0)
  const unavailableBytes = Math.max(0, totalKib - availableKib) * 1024
  // A container with a memory limit sees its own totals beside the host's pool and cache.
  const hugeBytes = hugeKib < totalKib && hugeKib * 1024 <= unavailableBytes ? hugeKib * 1024 : 0
  const reclaimableBytes = cacheBytes > 0 && cacheBytes < totalKib * 1024 ? cacheBytes : 0
  const usedBytes = Math.max(0, unavailableBytes - hugeBytes - reclaimableBytes)
  return {
    memoryPercent: toPercent(usedBytes, totalKib * 1024 - hugeBytes),
    memoryTotalBytes: totalKib * 1024,
    memoryUsedBytes: usedBytes,
    ...(hugeBytes > 0 && { hugePagesBytes: hugeBytes }),
  }
}

/** memory.current would count the page cache, so that any service that reads files would seem to leak. */
function parseServiceMemory(memoryStat: string): number | undefined {
  const anonymous = findNumber(memoryStat, /^anon (\d+)/m)
  return anonymous === undefined ? undefined : anonymous + (findNumber(memoryStat, /^shmem (\d+)/m) ?? 0)
}

function findNumber(text: string, pattern: RegExp): number | undefined {
  const digits = pattern.exec(text)?.[1]
  return digits === undefined ? undefined : Number(digits)
}
