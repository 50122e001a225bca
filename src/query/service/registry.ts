import { toSafeJson } from '../../base/text/format/json.ts'
import { toPrintable } from '../../base/text/format/table.ts'
import type { QueryRequest } from '../../protocol/cluster/local-api.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import type { builtinQueries } from '../../protocol/query/specs.ts'
import { tables } from '../../tables/index.ts'
import { alertsHandler } from '../alerts/handler.ts'
import { declaredAddressesHandler } from '../change-gate/declared-addresses.ts'
import { changeEvaluationHandler } from '../change-gate/evaluate.ts'
import { changeListHandler, changeReportHandler } from '../change-gate/handlers.ts'
import { addressHistoryHandler, macHistoryHandler } from '../changes/address-history.ts'
import { stateDiffHandler } from '../changes/diff.ts'
import { keyChangesHandler } from '../changes/key-changes.ts'
import { showChangesHandler } from '../changes/show-changes.ts'
import { showEventsHandler } from '../changes/show-events.ts'
import { baselineHandler } from '../checks/baseline-handler.ts'
import { checkAllHandler } from '../checks/check-all-handler.ts'
import { endpointsHandler } from '../checks/endpoints-handler.ts'
import { createCheckHandler } from '../checks/handler.ts'
import { impactHandler } from '../checks/impact-handler.ts'
import { ALL_CHECKS } from '../checks/index.ts'
import { learnedIntentHandler } from '../checks/learned-intent-handler.ts'
import { packetLossHandler } from '../checks/packet-loss-handler.ts'
import { formatBlocks, serializeBlocks } from '../core/blocks.ts'
import {
  getJsonIndent,
  type QueryContent,
  type QueryDataSources,
  type QueryHandler,
  type SerializedQueryResult,
} from '../core/handler.ts'
import { resolveSelector } from '../core/label-selection.ts'
import { flowsHandler } from '../flows/handler.ts'
import { nodesHandler } from '../nodes/handler.ts'
import { outageCauseHandler } from '../outages/cause-query.ts'
import { outagesHandler } from '../outages/handler.ts'
import { domHandler } from '../samples/dom.ts'
import { domSeriesHandler } from '../samples/dom-series.ts'
import { ethtoolStatsHandler } from '../samples/ethtool-stats.ts'
import { interfaceUtilizationHandler } from '../samples/interface-utilization.ts'
import { resourceSeriesHandler } from '../samples/resource-series.ts'
import { resourceUtilHandler } from '../samples/resource-util.ts'
import { acceptancesHandler } from '../show/acceptances.ts'
import { agentsHandler } from '../show/agents.ts'
import { auditLogHandler } from '../show/audit.ts'
import { completionHandler } from '../show/completion.ts'
import { deviceCandidatesHandler } from '../show/device-candidates.ts'
import { devicesHandler } from '../show/devices.ts'
import { interfaceRatesHandler } from '../show/interface-rates.ts'
import { interfaceStatsHandler } from '../show/interface-stats.ts'
import { labelsHandler } from '../show/labels.ts'
import { notificationLogHandler } from '../show/notifications.ts'
import { resolveAddressHandler } from '../show/resolve-addresses.ts'
import { historyStorageHandler, retentionHandler } from '../show/retention.ts'
import { silencesHandler } from '../show/silences.ts'
import { createTableHandler } from '../show/table-handler.ts'
import { thresholdRulesHandler } from '../show/thresholds.ts'
import { validationHistoryHandler, validationStatusHandler } from '../show/validations.ts'
import { sqlHandler } from '../sql/handler.ts'
import { sqlFieldsHandler, sqlTablesHandler } from '../sql/show-tables-and-fields.ts'
import { topologyHandler } from '../topology/handler.ts'
import { traceHandler } from '../trace/handler.ts'
import { traceHistoryHandler } from '../trace/history/handler.ts'

/** Handlers for queries that are not tied to one table. The type requires one for every spec. */
const builtinHandlers: Readonly<Record<keyof typeof builtinQueries, QueryHandler>> = {
  agents: agentsHandler,
  'node-summary': nodesHandler,
  devices: devicesHandler,
  'device-candidates': deviceCandidatesHandler,
  labels: labelsHandler,
  alerts: alertsHandler,
  outages: outagesHandler,
  topology: topologyHandler,
  baseline: baselineHandler,
  endpoints: endpointsHandler,
  'packet-loss': packetLossHandler,
  flows: flowsHandler,
  impact: impactHandler,
  'learned-intent': learnedIntentHandler,
  audit: auditLogHandler,
  notifications: notificationLogHandler,
  'change-list': changeListHandler,
  'change-report': changeReportHandler,
  silences: silencesHandler,
  acceptances: acceptancesHandler,
  validation: validationStatusHandler,
  'validation-history': validationHistoryHandler,
  tca: thresholdRulesHandler,
  'interface-stats': interfaceStatsHandler,
  'interface-utilization': interfaceUtilizationHandler,
  'ethtool-stats': ethtoolStatsHandler,
  'resource-util': resourceUtilHandler,
  dom: domHandler,
  'interface-rates': interfaceRatesHandler,
  'resource-series': resourceSeriesHandler,
  'dom-series': domSeriesHandler,
  changes: showChangesHandler,
  'key-changes': keyChangesHandler,
  events: showEventsHandler,
  'mac-history': macHistoryHandler,
  'address-history': addressHistoryHandler,
  diff: stateDiffHandler,
  past: historyStorageHandler,
  retention: retentionHandler,
  trace: traceHandler,
  'trace-history': traceHistoryHandler,
  resolve: resolveAddressHandler,
  query: sqlHandler,
  'query-tables': sqlTablesHandler,
  'query-fields': sqlFieldsHandler,
}

/** All query handlers by name. */
export const queryHandlers: ReadonlyMap<string, QueryHandler> = new Map(
  [
    ...tables.flatMap((table) => table.shows.map((spec) => createTableHandler(table, spec))),
    ...Object.values(builtinHandlers),
    ...ALL_CHECKS.map(createCheckHandler),
    checkAllHandler,
    completionHandler,
    outageCauseHandler,
    changeEvaluationHandler,
    declaredAddressesHandler,
  ].map((handler) => [handler.name, handler]),
)

/** Runs a query and serializes its result. Rejects with an API error if the query is unknown or invalid. */
export async function executeQuery(
  request: QueryRequest,
  sources: QueryDataSources,
  at: number,
): Promise<SerializedQueryResult> {
  const handler = queryHandlers.get(request.question)
  if (!handler)
    throw new ApiError(apiErrors.create('unknown-question', { question: toPrintable(request.question) }))
  const selectedHosts = handler.resolvesSelector ? undefined : await resolveSelector(request, sources, at)
  const result = await handler.execute({ ...request, selectedHosts }, sources, at)
  if ('chunks' in result) return { body: '', ...result }
  const { warnings, exit } = result
  return { ...serializeContent(result, request), warnings, ...(exit !== undefined && { exit }) }
}

function serializeContent(
  content: QueryContent,
  request: QueryRequest,
): Pick<SerializedQueryResult, 'type' | 'body'> {
  if ('json' in content)
    return { type: 'json', body: `${toSafeJson(content.json, getJsonIndent(request))}\n` }
  const output = 'text' in content ? { blocks: [content.text] } : content
  if (request.asBlocks) return { type: 'blocks', body: serializeBlocks(output) }
  return { type: 'text', body: formatBlocks(output.blocks) }
}
