import { EVENT_TYPES, type QueryQueueClass, type QuerySpec, type Table } from '../../tables/core/table.ts'
import { queryableTableTitles } from '../../tables/index.ts'
import { SEVERITIES } from '../alerts/notifications.ts'
import type { QueryRequest } from '../cluster/local-api.ts'
import { checkSpecs } from './check-specs.ts'

/** Severities and event types are typed in lowercase. */
const levels = SEVERITIES.map((severity) => severity.toLowerCase())
const eventTypes = EVENT_TYPES.map((type) => type.toLowerCase())

const DIFF_OPTIONS = `[<hostname>] [${queryableTableTitles.join('|')}] [exclude <tables>] [aging] [json]`

/**
 * The syntax and help text of the queries that do not belong to one table. Their handlers are in
 * query/service/registry.ts, which the CLI must not import.
 */
export const builtinQueries = withNames({
  agents: {
    usage: 'show agents [around <text-time>] [count] [json]',
    summary: 'Show agents and their heartbeat status',
  },
  'node-summary': {
    usage: 'show node-summary [pending] [around <text-time>] [count] [json]',
    summary:
      'Show all nodes with their addresses, platform and labels; pending shows those that await approval',
  },
  devices: {
    usage: 'show devices [count] [json]',
    summary: 'Show the devices that are polled because they have no agent, and their state',
  },
  'device-candidates': {
    usage: 'show devices candidates [count] [json]',
    summary: 'Show the LLDP neighbors that have no agent and are not polled',
  },
  labels: {
    usage: 'show labels [count] [json]',
    summary: 'Show the labels of the nodes, and the source of each',
  },
  changes: {
    usage: `show changes [between <text-time> and <text-endtime>] [${queryableTableTitles.join('|')}] [count] [json]`,
    summary: 'Show changes to one or all tables, newest first (default: last hour)',
    queryClass: 'past',
  },
  'key-changes': {
    usage: 'show key-changes [between <text-time> and <text-endtime>] [json]',
    summary: 'Show the latest changes to configuration, services, links and sessions (default: last hour)',
    queryClass: 'past',
  },
  events: {
    usage: `show events [level (${levels.join('|')})|severity (${levels.join('|')})] [type (${eventTypes.join('|')})] [between <text-time> and <text-endtime>] [absolute] [count] [json]`,
    summary: 'Show events at or above a severity level (default: last hour); absolute prints timestamps',
    queryClass: 'past',
  },
  alerts: {
    usage: `show alerts [<alert-id>] [pending|firing|acknowledged|resolved|all] [severity (${levels.join('|')})] [around <text-time>|between <text-time> and <text-endtime>] [count] [json]`,
    summary: 'Show the open alerts, worst first, or one alert with its cause and conditions',
  },
  outages: {
    usage: 'show outages [<ip>] [<outage-id>|between <text-time> and <text-endtime>] [count] [json|markdown]',
    summary: 'Show when expected traffic was lost and why (default: last day), or one incident report',
    queryClass: 'past',
    worksWithoutHistory: true,
  },
  topology: {
    usage: 'show topology [summary] [around <text-time>] [json]',
    summary: 'Show the links with their state, traffic and failing checks; summary shows the worst',
    queryClass: 'topology',
  },
  baseline: {
    usage: 'show baseline [never-worked] [around <text-time>] [count] [json]',
    summary: 'Show the paths and routes that have worked and so are expected, or the pairs that never have',
    queryClass: 'compared',
  },
  endpoints: {
    usage: 'show endpoints [<ip>|<ip/prefixlen>] [summary] [around <text-time>] [json]',
    summary:
      'Show the loopbacks, the hosts with and without an agent and the outside, and which are verified',
    queryClass: 'compared',
  },
  'packet-loss': {
    usage: 'show packet-loss [around <text-time>] [json]',
    summary: 'Show the links that lose packets, and which signs of loss netq has for each link',
    queryClass: 'compared',
  },
  flows: {
    usage: 'show flows [<name>] [between <text-time> and <text-endtime>] [count] [json]',
    summary:
      'Show the state and path of the declared and learned flows, and their availability (default: last day)',
    queryClass: 'compared',
  },
  impact: {
    usage:
      'show impact [interface <physical-port>] [nodes <hostnames>] [links <links>] [detail] [around <text-time>] [json]',
    summary: 'Show what would be lost if nodes or links failed together; exits with 0 only if it is safe',
    queryClass: 'compared',
  },
  'learned-intent': {
    usage: 'show learned-intent [around <text-time>] [json]',
    summary: 'Print the baseline as an intent file, to edit and pass to netq add intent',
    queryClass: 'compared',
  },
  'mac-history': {
    usage: 'show mac-history <mac> [vlan <1-4096>] [between <text-time> and <text-endtime>] [json]',
    summary: 'Show where and when a MAC address was learned, moved or removed (default: last day)',
    queryClass: 'past',
  },
  'address-history': {
    usage: 'show address-history <ip> [between <text-time> and <text-endtime>] [json]',
    summary: 'Show the host and MAC address history of an IP address (default: last day)',
    queryClass: 'past',
  },
  notifications: {
    usage: 'show notifications [count] [json]',
    summary: 'Show the notification delivery log',
  },
  silences: {
    usage: 'show silences [count] [json]',
    summary: 'Show the active and scheduled silences, and the nodes that each one matches',
  },
  acceptances: {
    usage: 'show acceptances [count] [json]',
    summary: 'Show the accepted alerts and losses, the suppressions, and what planned changes expect',
  },
  'change-list': {
    usage: 'change list [count] [json]',
    summary: 'List the planned changes and their results, newest first',
  },
  'change-report': {
    usage: 'change report <change-name> [json|markdown|junit]',
    summary: 'Show the stored report of a planned change; exits with 0 only if it passed',
  },
  audit: {
    usage: 'show audit [user <account>] [between <text-time> and <text-endtime>] [count] [json]',
    summary: 'Show who changed what, logins and token use, newest first (default: last day)',
    // It scans the store in a worker, and must work while the history does not.
    queryClass: 'queried',
  },
  validation: {
    usage: 'show validation [<name>] [type <check>] [around <text-time>] [count] [json]',
    summary: 'Show the current result of each validation',
  },
  'validation-history': {
    usage:
      'show validation-history [<name>] [type <check>] [between <text-time> and <text-endtime>] [count] [json]',
    summary: 'Show the result of each validation in each interval, newest first (default: last day)',
    queryClass: 'past',
  },
  tca: {
    usage: 'show tca [tca_id <tca-id>] [json]',
    summary: 'Show the threshold rules, and how much data each one matches',
    // It reads the latest sample of every host.
    queryClass: 'compared',
  },
  'interface-stats': {
    usage: 'show interface-stats [<interface>] [errors] [between <text-time> and <text-endtime>] [json]',
    summary: 'Show interface counters and rates (default: last 5 minutes)',
  },
  'interface-utilization': {
    usage: 'show interface-utilization [<interface>] [tx|rx] [around <text-time>] [json]',
    summary: "Show the current traffic of interfaces in percent of the port's speed",
    queryClass: 'compared',
  },
  'ethtool-stats': {
    usage: 'show ethtool-stats port <physical-port> (rx|tx) [extended] [around <text-time>] [json]',
    summary: "Show the counters of a port's driver; extended adds those of queues and priorities",
    queryClass: 'compared',
  },
  'resource-util': {
    usage: 'show resource-util [cpu|memory|services|disk [<name>]] [around <text-time>] [json]',
    summary: 'Show the current use of CPU, memory and disks',
    queryClass: 'compared',
  },
  dom: {
    usage:
      'show dom type (laser_rx_power|laser_output_power|laser_bias_current|module_temp|module_temperature|module_voltage) [interface <interface>] [channel_id <1-32>] [around <text-time>] [json]',
    summary: 'Show the measurements of optical modules, with their alarm and warning thresholds',
    queryClass: 'compared',
  },
  'interface-rates': {
    usage: 'show interface-rates [<interface>] [between <text-time> and <text-endtime>] [step <span>] [json]',
    summary: 'Show interface rates as a time series (default: the last hour in 60 steps)',
    queryClass: 'queried',
  },
  'resource-series': {
    usage:
      'show resource-series [cpu|memory|disk] [between <text-time> and <text-endtime>] [step <span>] [json]',
    summary: 'Show the use of CPU, memory and disks in percent as a time series (default: the last hour)',
    queryClass: 'queried',
  },
  'dom-series': {
    usage:
      'show dom-series [type (laser_rx_power|laser_output_power|laser_bias_current|module_temp|module_voltage)] [interface <interface>] [between <text-time> and <text-endtime>] [step <span>] [json]',
    summary: 'Show the measurements of optical modules as a time series (default: the last hour)',
    queryClass: 'queried',
  },
  diff: {
    usage: `diff <text-time> [<text-endtime>] ${DIFF_OPTIONS}`,
    // Released OpenAPI documents require both times.
    restUsage: `diff <text-time> <text-endtime> [skip-first-reports] ${DIFF_OPTIONS}`,
    summary: 'Compare the network state at two times, or one time with now; exits with 1 if they differ',
    queryClass: 'past',
  },
  past: {
    usage: 'show storage [json]',
    summary: "Show the time range of this server's history and its size per host",
    queryClass: 'past',
  },
  retention: {
    usage: 'show retention [json]',
    summary: 'Show history retention, size and growth per table',
    queryClass: 'past',
  },
  trace: {
    usage:
      'trace (<mac> vlan <1-4096>|<ip>|<target>) from <source> [vrf <vrf>] [protocol <ip-protocol>] [port <dst-port>] [source-port <src-port>] [size <packet-size>] [around <text-time>] [bidir] [strict] [json|detail|pretty]',
    summary:
      'Trace the paths from a host to an address or host and locate drops; bidir adds the return paths; with strict, a delivery that is not verified is unknown',
    queryClass: 'compared',
  },
  'trace-history': {
    usage:
      'trace (<mac> vlan <1-4096>|<ip>|<target>) from <source> [vrf <vrf>] [protocol <ip-protocol>] [port <dst-port>] [source-port <src-port>] [size <packet-size>] between <text-time> and <text-endtime> [json]',
    summary:
      'List when a path and its reply worked, changed or dropped, with the change behind each interval',
    queryClass: 'past',
  },
  resolve: {
    usage: 'resolve <addresses> [vrf <vrf>|vlan <1-4096>] [around <text-time>] [json]',
    summary: 'Resolve addresses to hosts and interfaces',
  },
  query: {
    usage: 'query <sql> [around <text-time>|between <text-time> and <text-endtime>] [json|csv [raw]]',
    summary: 'Run SQL on current or historical tables, or on changes (default: last hour)',
    queryClass: 'queried',
  },
  'query-tables': {
    usage: 'query show tables [json]',
    summary: 'List the tables available to SQL queries',
  },
  'query-fields': {
    usage: 'query show fields <table> [json]',
    summary: 'List the columns of a SQL table',
  },
})

/** Names each query after its key. */
function withNames<K extends string>(specs: Record<K, Omit<QuerySpec, 'name'>>): Record<K, QuerySpec> {
  const entries = Object.entries<object>(specs).map(([name, spec]) => [name, { name, ...spec }])
  return Object.fromEntries(entries)
}

/** Lists all queries that can be typed, in help order. */
export function listQuerySpecs(tables: readonly Table[]): readonly QuerySpec[] {
  const { agents, diff, trace, 'trace-history': traceHistory, resolve, ...others } = builtinQueries
  return [
    agents,
    ...tables.flatMap(({ shows }) => shows),
    ...Object.values(others),
    diff,
    ...Object.values(checkSpecs),
    trace,
    traceHistory,
    resolve,
  ]
}

const allSpecs = [...Object.values(builtinQueries), ...Object.values(checkSpecs)]
const specsByName = new Map<string, QuerySpec>(allSpecs.map((spec) => [spec.name, spec]))

/**
 * The internal query with which the master's notifier drives the checks behind alerts. With the argument
 * `sequence`, which counts from 0, it runs the tests that are due and returns a `CheckProgress`.
 * With `causeOf`, a comma-separated list of key digests, it returns a `CauseReply`.
 */
export const CONTINUOUS_CHECKS_QUERY = 'continuous-checks'

/**
 * The internal query that computes an edit of the baseline, and changes nothing itself. Its arguments are a
 * `BaselineCommand`, and it returns a `BaselineEditReply`.
 */
export const EDIT_BASELINE_QUERY = 'edit-baseline'

/**
 * The internal query for the failures that the pattern of a suppression matches now. Its argument `selector`
 * is JSON, and it returns the `findings` that the record stores.
 */
export const MATCH_SUPPRESSION_QUERY = 'match-suppression'

/** The internal query for the probable cause of the recent outage `id`. It returns a `CauseReply`. */
export const OUTAGE_CAUSE_QUERY = 'outage-cause'

/**
 * The internal query behind `netq change end`, which changes nothing itself. Its argument `request` is an
 * `EvaluationRequest` as JSON, and it returns an `EvaluationReply`.
 */
export const EVALUATE_CHANGE_QUERY = 'evaluate-change'

/**
 * The internal query for the addresses that a change may remove. Its argument `request` is an
 * `AddressRequest` as JSON.
 */
export const DECLARED_ADDRESSES_QUERY = 'declared-addresses'

/** The queries that only netq's own services may run, with their classes. */
export const INTERNAL_QUERIES: ReadonlyMap<string, QueryQueueClass> = new Map([
  [CONTINUOUS_CHECKS_QUERY, 'continuous'],
  [EDIT_BASELINE_QUERY, 'continuous'],
  [MATCH_SUPPRESSION_QUERY, 'compared'],
  [OUTAGE_CAUSE_QUERY, 'past'],
  [EVALUATE_CHANGE_QUERY, 'past'],
  [DECLARED_ADDRESSES_QUERY, 'past'],
])

/** Returns the class of a query, which selects its queue. */
export function classifyQuery({ question, args }: QueryRequest): QueryQueueClass {
  const internalClass = INTERNAL_QUERIES.get(question)
  if (internalClass) return internalClass
  const queryClass = specsByName.get(question)?.queryClass ?? 'now'
  const readsHistory =
    [args.around, args.changes, args.explain, args.against].includes(true) ||
    (question === builtinQueries.alerts.name && 'text-endtime' in args)
  return readsHistory && queryClass !== 'queried' ? 'past' : queryClass
}

/** True for a query that fails while the history is unavailable. */
export const requiresHistory = (request: QueryRequest): boolean =>
  classifyQuery(request) === 'past' && !specsByName.get(request.question)?.worksWithoutHistory

/** True for a query that the thread with the model of the present runs. The others would hold up alerts. */
export function usesLiveModel(request: QueryRequest): boolean {
  const { question, args } = request
  if ([CONTINUOUS_CHECKS_QUERY, EDIT_BASELINE_QUERY, MATCH_SUPPRESSION_QUERY].includes(question)) return true
  const isCheck = question.startsWith('check-') && question !== checkSpecs.cluster.name
  const solvesPairs =
    question === builtinQueries.endpoints.name ||
    question === builtinQueries.flows.name ||
    (question === builtinQueries.baseline.name && args['never-worked'] === true)
  if (!isCheck && !solvesPairs && question !== builtinQueries.impact.name) return false
  return classifyQuery(request) === 'compared' && !args['mac-consistency'] && !args.vrf
}

/** The topology has another thread and its own model, so that open consoles cannot delay an alert. */
export const hasLiveModel = (request: QueryRequest): boolean =>
  usesLiveModel(request) || request.question === builtinQueries.topology.name

/**
 * The internal query behind tab completion. It returns a JSON list of at most 200 names that start with
 * `prefix`: hostnames, or the values of `argument` in the query `of`.
 */
export const COMPLETION_QUERY = 'names'
/** The `argument` of a completion query for snapshot names. */
export const SNAPSHOT_COMPLETION_ARGUMENT = 'moment'
