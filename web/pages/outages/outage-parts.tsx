import type { GapJson, OutageJson } from '../../../src/protocol/outages/outage-json.ts'
import { formatGapNodes, type TimeFormatter } from '../../../src/protocol/outages/outage-text.ts'
import { StatusIcon } from '../../components/common.tsx'
import type { ApiResponse } from '../../lib/api-rows.ts'
import { formatAbsoluteTime, useTimeZone } from '../../lib/time.ts'

export interface OutagesResponse extends ApiResponse {
  readonly outages: readonly OutageJson[]
  readonly unknown: readonly GapJson[]
  readonly from: number
  readonly until: number
  readonly changes?: readonly (Readonly<Record<'hostname' | 'table' | 'what' | 'change', string>> & {
    readonly lastChanged: number
  })[]
}

export function useTimeFormatter(): TimeFormatter {
  const zone = useTimeZone()
  return (seconds) => formatAbsoluteTime(1000 * seconds, zone)
}

export function GapList({ gaps }: { readonly gaps: readonly GapJson[] }) {
  const formatTime = useTimeFormatter()
  if (gaps.length === 0) return null
  return (
    <section class="card">
      <h2>Unknown periods</h2>
      <ul class="alert-list" aria-label="Unknown periods">
        {gaps.map((gap, i) => (
          <li key={i}>
            <StatusIcon level="unknown" />
            <div>
              {gap.hostnames ? formatGapNodes(gap) : 'All nodes'}: {gap.reason}
              <p class="alert-facts">
                {formatTime(gap.start)} to {gap.end === null ? 'now' : formatTime(gap.end)}
              </p>
            </div>
          </li>
        ))}
      </ul>
    </section>
  )
}
