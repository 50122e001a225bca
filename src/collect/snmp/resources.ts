/** CPU and memory, each from the first entry of the device's profile that has a value. */

import type { ResourceSample } from '../../protocol/stats/samples.ts'
import type { CpuSource, MemorySource } from '../../settings/devices/profile.ts'
import type { MibReader } from './mib-reader.ts'
import type { MergedProfile } from './profiles/profile-set.ts'
import { type CatalogRow, RowCatalog, toMeasurement } from './row-catalog.ts'

export type ResourceSource = CpuSource & MemorySource & { readonly resource: 'cpu' | 'memory' }

interface Usage {
  readonly percent: number
  /** NaN if only the percentage is known. */
  readonly totalBytes: number
}

export const createResourceCatalog = (profile: MergedProfile): RowCatalog<ResourceSource> =>
  new RowCatalog<ResourceSource>(
    (['cpu', 'memory'] as const).flatMap((resource) =>
      profile[resource].map((source) => ({ ...source, resource })),
    ),
    ({ percent, idle, used, free, total, unit, caches = [], shared, available }) => ({
      live: [percent, idle, used, free],
      fixed: [total, unit],
      objects: [...caches, shared, available].filter((oid) => oid !== undefined),
    }),
  )

export async function readResources(
  mib: MibReader,
  catalog: RowCatalog<ResourceSource>,
): Promise<ResourceSample | undefined> {
  await catalog.refresh(mib)
  const found: Partial<Record<ResourceSource['resource'], Usage>> = {}
  for (const [{ resource, average }, rows] of Map.groupBy(catalog.rows, ({ source }) => source)) {
    const usages = rows
      .map((row) => parseUsage(catalog, row))
      .filter(({ percent }) => percent >= 0 && percent <= 100)
    const [highest] = usages.sort((a, b) => b.percent - a.percent)
    const mean = usages.reduce((sum, { percent }) => sum + percent, 0) / usages.length
    if (highest) found[resource] ??= average ? { ...highest, percent: mean } : highest
  }
  const { cpu, memory } = found
  if (!cpu && !memory) return undefined
  const toPercent = (usage?: Usage) => usage && Math.round(10 * usage.percent) / 10
  return {
    cpuPercent: toPercent(cpu),
    memoryPercent: toPercent(memory),
    ...(memory &&
      memory.totalBytes > 0 && {
        memoryTotalBytes: memory.totalBytes,
        memoryUsedBytes: Math.round((memory.totalBytes * memory.percent) / 100),
      }),
    disks: [],
    services: [],
  }
}

function parseUsage(catalog: RowCatalog<ResourceSource>, row: CatalogRow<ResourceSource>): Usage {
  const { source } = row
  const read = (column?: string) => toMeasurement(catalog.getCell(row, column))
  const total = source.total ? read(source.total) : read(source.used) + read(source.free)
  const totalBytes = total * (source.unit ? read(source.unit) : (source.scale ?? 1))
  if (source.percent) return { percent: read(source.percent), totalBytes }
  if (source.idle) return { percent: 100 - read(source.idle), totalBytes }
  const used = source.used ? read(source.used) : total - read(source.free)
  const readObject = (oid?: string) => (oid && toMeasurement(catalog.getObject(oid))) || 0
  // net-snmp has 0 if the kernel lacks the figure.
  const available = readObject(source.available)
  if (available > 0 && available <= total) return { percent: 100 - (100 * available) / total, totalBytes }
  const cached = (source.caches ?? []).reduce((sum, oid) => sum + readObject(oid), 0)
  // With caches of unknown size, a healthy system would seem full.
  if (source.caches && cached === 0) return { percent: Number.NaN, totalBytes }
  // Some agents have subtracted the caches already.
  const reclaimable = cached < used ? Math.max(0, cached - readObject(source.shared)) : 0
  return { percent: (100 * (used - reclaimable)) / total, totalBytes }
}
