import {
  type AlertsResponse,
  countAlerts,
  isOutdated,
  type Polled,
} from '../../../src/protocol/alerts/api-alerts.ts'
import {
  type AgentsResponse,
  evaluateNetwork,
  type NetworkVerdict,
} from '../../../src/protocol/alerts/network-verdict.ts'
import type { SiteStatus } from '../../../src/protocol/values/site-failures.ts'
import { describeSiteFailure, extractSiteResponse, type SitesResponse } from '../../lib/sites.ts'

export interface SiteSummary extends NetworkVerdict {
  readonly status: SiteStatus
  /** False if the site gave no answer, or the answer is too old to tell. */
  readonly isAnswering: boolean
  /** A figure is `?` if it is unknown. */
  readonly figures: readonly { readonly value: string; readonly label: string }[]
}

const LABELS = ['nodes fresh', 'alerts firing', 'checks passed']
const toFigures = (values: readonly string[]) =>
  LABELS.map((label, i) => ({ label, value: values[i] ?? '?' }))

/** Summarizes each site. Only one whose current answers show no fault is `good`. */
export function summarizeSites(agents: Polled<SitesResponse>, alerts: Polled<SitesResponse>): SiteSummary[] {
  const isLoading = [agents, alerts].some(({ data, error }) => !data && !error)
  if (isLoading) return []
  return (agents.data ?? alerts.data)?.sites.map((status) => summarizeSite(status, agents, alerts)) ?? []
}

function summarizeSite(
  status: SiteStatus,
  allAgents: Polled<SitesResponse>,
  allAlerts: Polled<SitesResponse>,
): SiteSummary {
  const toUnknown = (headline: string, doubts: readonly string[]): SiteSummary => ({
    ...{ status, level: 'unknown', headline, findings: [], doubts },
    ...{ isAnswering: false, figures: toFigures([]) },
  })
  if ([allAgents, allAlerts].some(isOutdated)) return toUnknown('Status unknown', [])
  const statuses = [allAgents, allAlerts].map(({ data }) =>
    data?.sites.find(({ site }) => site === status.site),
  )
  const failure = statuses.map((one) => one && describeSiteFailure(one)).find(Boolean)
  if (failure) return toUnknown('No answer: status unknown', [failure])
  try {
    const agents = { ...allAgents, data: extractSiteResponse<AgentsResponse>(allAgents.data!, status.site) }
    const alerts = { ...allAlerts, data: extractSiteResponse<AlertsResponse>(allAlerts.data!, status.site) }
    const nodes = agents.data.agents
    const checks = alerts.data.evaluation?.current ? alerts.data.evaluation.checks : []
    const figures = toFigures([
      `${nodes.filter((node) => node.status === 'Fresh').length}/${nodes.length}`,
      countAlerts(alerts).text,
      checks.length > 0
        ? `${checks.filter(({ verdict }) => verdict === 'passed').length}/${checks.length}`
        : '?',
    ])
    return { ...evaluateNetwork({ agents, alerts }), status, isAnswering: true, figures }
  } catch {
    // The fields of another cluster's rows are not validated, and must not take down the other tiles.
    return toUnknown('Status unknown', ['The answer of this site could not be read.'])
  }
}
