import { isFullyEvaluated, isOpen, isOutdated } from '../../../src/protocol/alerts/api-alerts.ts'
import type { NodeRecord } from '../../../src/protocol/query/node-records.ts'
import type { PollState } from '../../lib/api.ts'
import type { ApiResponse } from '../../lib/api-rows.ts'
import { type UrlParams, useLocation } from '../../lib/router.ts'
import { useAlerts } from '../alerts/use-alerts.tsx'
import { useNodeQuery } from '../node/use-node-query.ts'
import { type Evidence, omitsNodes } from './node-health.ts'

interface NodesResponse extends ApiResponse {
  readonly 'node-summary': readonly NodeRecord[]
}

/** Polls the nodes and the alerts, or reads them for the selected time. */
export function useNodes(params: UrlParams, intervalMs: number) {
  const { around } = useLocation()
  const nodes = useNodeQuery('node-summary', params, intervalMs) as PollState<NodesResponse>
  const alerts = useAlerts()
  const getEvidence = (): Evidence => {
    if (isOutdated(nodes)) return 'stale'
    if (!alerts.data || isOutdated(alerts)) return 'unevaluated'
    if (around !== undefined) return 'past'
    if (!isFullyEvaluated(alerts.data)) return 'unevaluated'
    return alerts.data.alerts.filter(isOpen).some(omitsNodes) ? 'truncated' : 'complete'
  }
  return { nodes, alerts, evidence: getEvidence() }
}
