import { readdirSync, statSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { listStartedServices } from '../../src/base/platform/daemon/supervisor.ts'
import { openAdminConnection } from '../cluster/admin-connection.ts'
import { readPid, readUsage } from '../cluster/process-usage.ts'
import type { LabServer } from '../cluster/server.ts'

const MIB = 2 ** 20
const MAX_NETQD_MIB = 250
/** A level must rise by more than a tenth, and by more than this, to count as growth. */
const TOLERANCES = { MiB: 8, descriptors: 4, keys: 4, fields: 50, 'KiB on disk': 64 }

/** One reading of one process or store. */
export interface UsageSample {
  readonly seconds: number
  readonly server: string
  readonly subject: string
  readonly unit: keyof typeof TOLERANCES
  readonly value: number
  /** The setting or rule that ends its growth. */
  readonly limit?: string
}

type Reading = Omit<UsageSample, 'seconds' | 'server'>

/** Rejects while a process of the server restarts. */
export async function sampleUsage(server: LabServer, seconds: number): Promise<UsageSample[]> {
  const readings = [...readProcesses(server), ...(await readStore(server)), ...readDisk(server)]
  return readings.map((reading) => ({ seconds, server: server.name, ...reading }))
}

function readProcesses(server: LabServer): Reading[] {
  return listStartedServices(server.paths).flatMap((subject): Reading[] => {
    const pid = readPid(server, subject)
    const { residentBytes, peakResidentBytes } = readUsage(pid)
    const peak = { subject: 'netqd, peak', unit: 'MiB', limit: `${MAX_NETQD_MIB} MiB` } as const
    return [
      { subject, unit: 'MiB', value: residentBytes / MIB, ...(subject === 'redis' && { limit: 'log size' }) },
      ...(subject === 'netqd' ? [{ ...peak, value: peakResidentBytes / MIB }] : []),
      { subject, unit: 'descriptors', value: readdirSync(`/proc/${pid}/fd`).length },
    ]
  })
}

async function readStore(server: LabServer): Promise<Reading[]> {
  const redis = await openAdminConnection(server)
  try {
    const [, hashes] = await redis.scan(0, 'COUNT', 1e6, 'TYPE', 'hash')
    const sizes = await Promise.all(hashes.map((key) => redis.hlen(key)))
    return [
      { subject: 'store', unit: 'keys', value: await redis.dbsize() },
      { subject: 'store', unit: 'fields', value: sizes.reduce((sum, size) => sum + size, 0) },
    ]
  } finally {
    redis.disconnect()
  }
}

function readDisk({ paths }: LabServer): Reading[] {
  const stores = [
    { subject: 'redis', limit: 'AOF rewrite', directories: [paths.redisData] },
    { subject: 'netq-history', limit: 'past-days', directories: [dirname(paths.history)] },
    { subject: 'backups', limit: 'rotation', directories: [paths.backup, paths.olderBackups, paths.archive] },
    { subject: 'logs', limit: 'logrotate', directories: [dirname(paths.ctsLogs)] },
    { subject: 'other files', directories: [paths.root] },
  ]
  const files = readdirSync(paths.root, { recursive: true, encoding: 'utf8' }).map((name) =>
    join(paths.root, name),
  )
  const byStore = Map.groupBy(files, (file) =>
    stores.find(({ directories }) => directories.some((directory) => file.startsWith(directory))),
  )
  return stores.map((store) => {
    const { directories: _, ...names } = store
    const sizes = (byStore.get(store) ?? []).map(
      (file) => statSync(file, { throwIfNoEntry: false })?.size ?? 0,
    )
    return { ...names, unit: 'KiB on disk', value: sizes.reduce((sum, size) => sum + size, 0) / 1024 }
  })
}

/**
 * Compares the last quarter of a run with the third. A level is the median of the server that uses most,
 * because the master's work moves with each failover.
 */
export function assessUsage(samples: readonly UsageSample[]): { rows: string[][]; problems: string[] } {
  const quarterSeconds = (samples.at(-1)?.seconds ?? 0) / 4
  const problems = samples.length > 0 ? [] : ['nothing was sampled']
  const rows = [...Map.groupBy(samples, ({ subject, unit }) => `${subject} ${unit}`).values()].map(
    (series) => {
      const { subject, unit, limit } = series[0]!
      const levels = [1, 2, 3, 4].map((quarter) => {
        const within = series.filter(({ seconds }) => Math.ceil(seconds / quarterSeconds) === quarter)
        const moments = [...Map.groupBy(within, ({ seconds }) => seconds).values()].map(findLargest)
        return Math.round(moments.sort((a, b) => a - b)[moments.length >> 1] ?? Number.NaN)
      })
      const third = levels[2]!
      const last = levels[3]!
      const largest = Math.round(findLargest(series))
      if (levels.some(Number.isNaN)) problems.push(`${subject} has no ${unit} for a quarter of the run`)
      else if (limit === undefined && last - third > Math.max(TOLERANCES[unit], third / 10))
        problems.push(`${subject} grew from ${third} to ${last} ${unit}`)
      if (subject === 'netqd, peak' && largest >= MAX_NETQD_MIB) problems.push(`netqd reached ${largest} MiB`)
      return [subject, unit, ...[...levels, largest].map(String), limit ?? '']
    },
  )
  return { rows, problems }
}

const findLargest = (samples: readonly UsageSample[]): number =>
  samples.reduce((largest, { value }) => Math.max(largest, value), 0)
