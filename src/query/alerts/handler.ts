import { formatAge } from '../../base/text/format/duration.ts'
import { toPrintable } from '../../base/text/format/table.ts'
import type { RowTransition } from '../../history/read/change-scan.ts'
import type { AvailableHistoryRange } from '../../history/read/history-access.ts'
import {
  ACKNOWLEDGMENT_KEY_PREFIX,
  ALERT_KEY_PREFIX,
  ALERT_STATES,
  type Alert,
  type AlertState,
  involvesHost,
} from '../../protocol/alerts/alert.ts'
import { SEVERITIES } from '../../protocol/alerts/notifications.ts'
import { type QueryWarning, queryWarnings } from '../../protocol/messages/query-warnings.ts'
import { builtinQueries } from '../../protocol/query/specs.ts'
import type { AlertOverview, StoreReader } from '../../protocol/read-model.ts'
import { parseAlertRows } from '../../store/read/alerts.ts'
import { buildReplicaWarnings, buildStalenessWarnings } from '../../store/read/replica-staleness.ts'
import { getStringArgument } from '../../tables/core/filters.ts'
import type { QueryArguments } from '../../tables/core/table.ts'
import {
  buildRetentionWarnings,
  scanHistoryRange,
  toRangeMessageDetails,
} from '../changes/history-range-scan.ts'
import {
  buildResultJson,
  buildUnknownHostWarnings,
  createHostFilter,
  defineQuery,
  type Freshness,
  type QueryParams,
} from '../core/handler.ts'
import { parseTimeRange } from '../core/time-range.ts'
import { listDeliveries } from './deliveries.ts'
import { countInEffect } from './in-effect.ts'
import { ALERTS_SCHEMA, toAlertJson, toEvaluationJson, toSingleAlertJson } from './json.ts'
import { renderAlertList, renderSingleAlert } from './text.ts'
import { buildAlertingWarnings } from './warnings.ts'

/** Servers record their own state under this table name and pseudo-hostname. */
const CLUSTER_TABLE = 'cluster'
const OPEN_STATES: readonly AlertState[] = ['pending', 'firing', 'acknowledged']

interface LoadedAlerts extends AlertOverview {
  readonly store: StoreReader
  /** The reasons that the list may be outdated or incomplete. */
  readonly warnings: readonly QueryWarning[]
  readonly freshness?: Freshness
  readonly isTruncated?: boolean
}

/** Handles `show alerts`: now, at an earlier time, or all that were open during a time range. */
export const alertsHandler = defineQuery(
  builtinQueries.alerts,
  ALERTS_SCHEMA,
  async (params, sources, at) => {
    const { store, history } = sources
    const { args } = params
    const range = parseTimeRange(params, at)
    const loaded = range
      ? await loadRange(history.openRange({ from: range.from, to: Math.min(range.to, at) }, at))
      : await loadState(store, at)
    const id = getStringArgument(args, 'alert-id')?.replace(/^0+(?=\d)/, '')
    const states = selectStates(args, id !== undefined || range !== undefined)
    const alerts = loaded.alerts
      .filter((alert) => (id ?? alert.id) === alert.id && states.includes(alert.state))
      .filter(createHostAndSeverityFilter(params))
      .sort(compareByUrgency)
    const { live } = loaded
    const warnings = [...loaded.warnings]
    if (id !== undefined && !loaded.alerts.some((alert) => alert.id === id))
      warnings.push(queryWarnings.create('unknown-alert', { id: toPrintable(id).slice(0, 20) }))
    else if (alerts.length === 0) warnings.push(...(await explainEmptyList(loaded, params)))
    // Every open console polls the list, which therefore does not read the delivery records.
    const single = id === undefined ? undefined : alerts[0]
    const deliveries = single && listDeliveries(single, live && (await store.notifications()))
    if (args.json === true) {
      const { areProbesOff, isFlowLearningOff } = loaded.freshness?.health ?? {}
      const listJson = () => (deliveries ? [toSingleAlertJson(single, deliveries)] : alerts.map(toAlertJson))
      const content = {
        ...(args.count === true ? { count: alerts.length } : { alerts: listJson() }),
        evaluation: live?.status ? toEvaluationJson(live.status, at) : null,
        inEffect: live ? await countInEffect(loaded.alerts, sources, at) : null,
        probesOn: areProbesOff === undefined || !live ? null : !areProbesOff,
        flowLearningOn: isFlowLearningOff === undefined || !live ? null : !isFlowLearningOff,
      }
      return { json: buildResultJson(content, loaded, warnings, loaded.freshness), warnings }
    }
    if (args.count === true) return { text: `Count of matching alerts records: ${alerts.length}\n`, warnings }
    if (alerts.length === 0) return { text: formatEmptyList(loaded, warnings.length > 0, at), warnings }
    const blocks = deliveries
      ? renderSingleAlert(single, deliveries, at, live !== undefined)
      : renderAlertList(alerts, at)
    return { blocks, warnings }
  },
)

async function loadState(store: StoreReader, at: number): Promise<LoadedAlerts> {
  const [overview, health] = await Promise.all([store.alerts(), store.health()])
  const warnings = [...buildReplicaWarnings(health, at), ...buildAlertingWarnings(overview, at)]
  return { ...overview, store, warnings, freshness: { health, at } }
}

/** Returns the alerts at the end of the range, and the last version of those that were deleted during it. */
async function loadRange(range: AvailableHistoryRange): Promise<LoadedAlerts> {
  const { store } = range
  const isKeyWanted = (key: string) =>
    key.startsWith(ALERT_KEY_PREFIX) || key.startsWith(ACKNOWLEDGMENT_KEY_PREFIX)
  const selectDeleted = ({ key, before, after }: RowTransition) =>
    after === undefined && before !== undefined ? ([key, before] as const) : undefined
  const tables = [CLUSTER_TABLE]
  const scan = await scanHistoryRange({ ...range, isKeyWanted }, tables, tables, { args: {} }, selectDeleted)
  // The scan returns the newest first. An alert that was deleted while pending never fired.
  const deleted = parseAlertRows(scan.items.toReversed()).filter(({ state }) => state !== 'pending')
  const all = [...deleted, ...(await store.alerts()).alerts]
  const alerts = all.filter(({ resolvedAt = range.to }) => resolvedAt >= range.from)
  const warnings = [
    queryWarnings.create('changes', toRangeMessageDetails(range)),
    ...range.warnings,
    ...buildRetentionWarnings(range, [], (host) => host === CLUSTER_TABLE),
    ...buildStalenessWarnings(await store.health(), range.to),
    ...scan.warnings,
  ]
  return { alerts, store, warnings, isTruncated: scan.isTruncated }
}

function selectStates(args: QueryArguments, defaultsToAll: boolean): readonly AlertState[] {
  const typed = ALERT_STATES.filter((state) => args[state] === true)
  if (typed.length > 0) return typed
  return args.all === true || defaultsToAll ? ALERT_STATES : OPEN_STATES
}

function createHostAndSeverityFilter({
  hostname,
  selectedHosts,
  args,
}: QueryParams): (alert: Alert) => boolean {
  const matchesHost = createHostFilter({ hostname, selectedHosts })
  const minimum = SEVERITIES.findIndex((severity) => args[severity.toLowerCase()] === true)
  return (alert) => SEVERITIES.indexOf(alert.severity) >= minimum && involvesHost(alert, matchesHost)
}

const STATE_RANKS: Readonly<Record<AlertState, number>> = {
  firing: 0,
  acknowledged: 0,
  pending: 1,
  resolved: 2,
}

/** Open alerts by severity, unacknowledged first; then the resolved ones. Ties go to the newest. */
function compareByUrgency(a: Alert, b: Alert): number {
  const rankSeverity = ({ state, severity }: Alert) =>
    state === 'resolved' ? 0 : SEVERITIES.indexOf(severity)
  return (
    STATE_RANKS[a.state] - STATE_RANKS[b.state] ||
    rankSeverity(b) - rankSeverity(a) ||
    Number(a.state === 'acknowledged') - Number(b.state === 'acknowledged') ||
    Number(b.id) - Number(a.id)
  )
}

/** Returns the reasons, other than a healthy network, that no alert may have matched. */
async function explainEmptyList(
  { store, live, alerts }: LoadedAlerts,
  { hostname, selectedHosts }: QueryParams,
): Promise<QueryWarning[]> {
  const matchesHost = createHostFilter({ hostname, selectedHosts })
  // A peer in an alert need not have an agent.
  const isHostKnown = alerts.some((alert) => involvesHost(alert, matchesHost))
  // One live agent settles it, and every open console asks every few seconds. In the history, the first name
  // may be that of an agent that did not exist at the time.
  let matchCount = 0
  const isFirstMatch = (name: string) => matchesHost(name) && matchCount++ === 0
  const [agents, health] = await Promise.all([
    store.agents(live ? isFirstMatch : matchesHost),
    store.health(),
  ])
  return [
    ...(isHostKnown ? [] : buildUnknownHostWarnings(agents, hostname, health)),
    ...(live ? [] : [queryWarnings.create('alerts-unverified')]),
  ]
}

/** Standard output may be all that a script or a hurried operator sees, so it says what the list is worth. */
function formatEmptyList(loaded: LoadedAlerts, hasWarnings: boolean, at: number): string {
  const text = 'No matching alerts records found\n'
  if (buildAlertingWarnings(loaded, at).length > 0)
    return `${text}Alerts are not fully evaluated, so the state of the network is unknown.\n`
  const status = loaded.live?.status
  if (!status || hasWarnings) return text
  const undecided = status.checks
    .filter(({ unknown, verdict }) => unknown > 0 || verdict === 'unknown')
    .map(({ check }) => toPrintable(check))
  const caveat = undecided.length > 0 ? ` Checks with unknown results: ${undecided.join(', ')}` : ''
  return `${text}Alerts were last evaluated ${formatAge(at - status.time)} ago.${caveat}\n`
}
