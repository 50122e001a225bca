import { MAX_POINT_CHARS } from '../../protocol/cluster/peer.ts'
import { createLaneLister } from '../../protocol/stats/optics-lanes.ts'
import type { OpticsQuantity, SampleData } from '../../protocol/stats/samples.ts'
import type { HostGaugeSample } from '../gauge-store.ts'
import { encodeTagValue } from './line-protocol.ts'

/** Each measurement, with a field that all of its points have. */
export const COUNTED_FIELDS = { resource_util: 'disks', disk_util: 'percent', optics: 'lanes' } as const
export type GaugeMeasurement = keyof typeof COUNTED_FIELDS

/** The lanes of a module are fields such as `rx_power_1`, so that a module is a single series. */
export const OPTICS_FIELDS: Readonly<Record<OpticsQuantity, { name: string; hasLanes: boolean }>> = {
  rxPower: { name: 'rx_power', hasLanes: true },
  txPower: { name: 'tx_power', hasLanes: true },
  biasCurrent: { name: 'bias_current', hasLanes: true },
  temperature: { name: 'temperature', hasLanes: false },
  voltage: { name: 'voltage', hasLanes: false },
}

type Fields = Readonly<Record<string, unknown>>

/** Converts a sample to line protocol, without points that are too long for a peer to fetch. */
export function gaugeSampleToLineProtocol(sample: HostGaugeSample): string[] {
  const toPoint = (
    measurement: GaugeMeasurement,
    names: Readonly<Record<string, string>>,
    fields: Fields,
  ) => {
    const tags = Object.entries({ hostname: sample.hostname, ...names })
    return formatGaugePoint(
      measurement,
      Object.fromEntries(tags.map(([tag, value]) => [tag, encodeTagValue(value)])),
      fields,
      sample.time,
    )
  }
  const points =
    sample.kind === 'optics'
      ? listOpticsFields(sample.data).map(([port, fields]) => toPoint('optics', { interface: port }, fields))
      : [
          toPoint(
            'resource_util',
            {},
            {
              cpu_percent: sample.data.cpuPercent,
              memory_percent: sample.data.memoryPercent,
              memory_total_bytes: sample.data.memoryTotalBytes,
              memory_used_bytes: sample.data.memoryUsedBytes,
              huge_pages_bytes: sample.data.hugePagesBytes,
              disks: sample.data.disks.length,
            },
          ),
          ...sample.data.disks.map(
            ({ name, mountPoint, percent, totalBytes, usedBytes, inodePercent, isReadOnly, hasFailed }) =>
              toPoint(
                'disk_util',
                { disk: name, mount_point: mountPoint },
                {
                  percent,
                  total_bytes: totalBytes,
                  used_bytes: usedBytes,
                  inode_percent: inodePercent,
                  read_only: isReadOnly ? 1 : undefined,
                  failed: hasFailed === undefined ? undefined : Number(hasFailed),
                },
              ),
          ),
        ]
  return points.filter((point) => point.length <= MAX_POINT_CHARS)
}

function listOpticsFields(ports: SampleData['optics']): (readonly [port: string, fields: Fields])[] {
  const listLanes = createLaneLister(ports)
  return [...ports.keys()].map((port) => {
    const fields: Record<string, number> = { lanes: 0 }
    for (const [quantity, { name, hasLanes }] of Object.entries(OPTICS_FIELDS))
      for (const { lane, value, isUnused } of listLanes(port, quantity as OpticsQuantity)) {
        if (isUnused) continue
        if (hasLanes) fields.lanes = Math.max(fields.lanes!, lane + 1)
        fields[hasLanes ? `${name}_${lane + 1}` : name] ??= value
      }
    return [port, fields]
  })
}

/** The tag values must be encoded. Fields are floats, and those without a number are left out. */
export function formatGaugePoint(measurement: string, tags: Fields, fields: Fields, time: number): string {
  const formatPairs = (pairs: [string, unknown][]) => pairs.map(([key, value]) => `${key}=${value}`).join(',')
  const known = Object.entries(fields).filter(([, value]) => typeof value === 'number')
  return `${measurement},${formatPairs(Object.entries(tags))} ${formatPairs(known)} ${time}`
}
