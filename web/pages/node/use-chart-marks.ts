import { useMemo } from 'preact/hooks'
import { type AlertsResponse, listDoubts } from '../../../src/protocol/alerts/api-alerts.ts'
import type { KeyChangesResponse } from '../../components/key-changes.tsx'
import type { PollState } from '../../lib/api.ts'
import { toRangeParams, useLocation } from '../../lib/router.ts'
import { getServerTime } from '../../lib/server-clock.ts'
import { useAlerts } from '../alerts/use-alerts.tsx'
import { groupAlertsByHost } from '../nodes/node-health.ts'
import { type ChartMark, toAlertMark, toChangeMark } from './marks.ts'
import type { ChartRange } from './series.ts'
import { useNodeQuery } from './use-node-query.ts'

/** The shared poll has the alerts that open and resolve in between. */
const ALERTS_INTERVAL_MS = 300_000
/** These say nothing about the history's completeness. */
const AGENT_NOTE_CODES = ['rotten', 'waiting', 'device-stale']

export interface ChartMarks {
  readonly all: readonly ChartMark[]
  /** Why some may be missing. */
  readonly gap: string | undefined
}

/** Loads a node's alerts and key changes in a chart's range. Does nothing without a hostname. */
export function useChartMarks(hostname: string | undefined, range: ChartRange): ChartMarks {
  const params = { hostname: hostname ?? '', ...toRangeParams(range.name, useLocation().around) }
  const past = useNodeQuery(hostname && 'alerts', params, ALERTS_INTERVAL_MS) as PollState<AlertsResponse>
  const changes = useNodeQuery(
    hostname && 'key-changes',
    params,
    1000 * range.stepSeconds,
  ) as PollState<KeyChangesResponse>
  const recent = useAlerts().data
  const all = useMemo(() => {
    const current = groupAlertsByHost(recent?.alerts ?? []).get(params.hostname) ?? []
    const alerts = new Map([...(past.data?.alerts ?? []), ...current].map((alert) => [alert.id, alert]))
    return [
      ...Array.from(alerts.values(), toAlertMark),
      ...(changes.data?.['key-changes'] ?? []).map((change) => toChangeMark(change, getServerTime() / 1000)),
    ]
  }, [past.data, changes.data, recent, hostname])
  const doubt = [past.data, changes.data]
    .flatMap(listDoubts)
    .find(({ code }) => !AGENT_NOTE_CODES.includes(code))
  return { all, gap: (past.error ?? changes.error)?.message ?? doubt?.sentence }
}
