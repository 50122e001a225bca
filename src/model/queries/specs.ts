import { EVENT_TYPES, type QueryClass, type QuerySpec, type Table } from '../../tables/core/table.ts'
import { visibleTableTitles } from '../../tables/index.ts'
import { SEVERITIES } from '../events/notifications.ts'
import type { ShowRequest } from '../protocol/local-api.ts'
import { checkSpecs } from './check-specs.ts'

/** As they are typed. */
const levels = SEVERITIES.map((severity) => severity.toLowerCase())
const eventTypes = EVENT_TYPES.map((type) => type.toLowerCase())

/**
 * The questions that are not about the rows of one table. Those that are stand in their tables' `shows`; what
 * answers each is in query/service/registry.ts. The command line, which may not know of a store, has its grammar
 * from here.
 */
export const builtinQueries = {
  agents: {
    name: 'agents',
    usage: 'show agents [around <text-time>] [count] [json]',
    summary: 'Show agents and their heartbeat status',
  },
  changes: {
    name: 'changes',
    usage: `show changes [between <text-time> and <text-endtime>] [${visibleTableTitles.join('|')}] [count] [json]`,
    summary: 'Show changes to one or all tables, newest first (default: last hour)',
    queryClass: 'past',
  },
  events: {
    name: 'events',
    usage: `show events [level (${levels.join('|')})] [type (${eventTypes.join('|')})] [between <text-time> and <text-endtime>] [count] [json]`,
    summary: 'Show events at or above a severity level (default: last hour)',
    queryClass: 'past',
  },
  'mac-history': {
    name: 'mac-history',
    usage: 'show mac-history <mac> [vlan <1-4096>] [between <text-time> and <text-endtime>] [json]',
    summary: 'Show where and when a MAC address was learned, moved or removed (default: last day)',
    queryClass: 'past',
  },
  'address-history': {
    name: 'address-history',
    usage: 'show address-history <ip> [between <text-time> and <text-endtime>] [json]',
    summary: 'Show which hosts had an IP address and which MACs it resolved to (default: last day)',
    queryClass: 'past',
  },
  notifications: {
    name: 'notifications',
    usage: 'show notifications [count] [json]',
    summary: 'Show the notification delivery log',
  },
  validation: {
    name: 'validation',
    usage: 'show validation [<name>] [around <text-time>] [count] [json]',
    summary: 'Show the latest results of the scheduled checks',
  },
  'validation-history': {
    name: 'validation-history',
    usage: 'show validation-history [<name>] [between <text-time> and <text-endtime>] [count] [json]',
    summary: 'Show the result of each scheduled check run, newest first (default: last day)',
    queryClass: 'past',
  },
  'interface-stats': {
    name: 'interface-stats',
    usage: 'show interface-stats [<interface>] [errors] [between <text-time> and <text-endtime>] [json]',
    summary: 'Show interface counters and rates (default: last 5 minutes)',
  },
  diff: {
    name: 'diff',
    usage: `diff <text-time> <text-endtime> [<hostname>] [${visibleTableTitles.join('|')}] [json]`,
    summary: 'Compare the network state at two times; exits with 1 if they differ',
    queryClass: 'past',
  },
  past: {
    name: 'past',
    usage: 'show past [json]',
    summary: 'Show how far back the history on this server goes, and its size per host',
    queryClass: 'past',
  },
  retention: {
    name: 'retention',
    usage: 'show retention [json]',
    summary: 'Show history retention, size and growth per table',
    queryClass: 'past',
  },
  trace: {
    name: 'trace',
    usage:
      'trace (<mac> vlan <1-4096>|<ip>) from <source> [vrf <vrf>] [around <text-time>] [bidir] [json|detail|pretty]',
    summary: 'Trace the paths from a host to an address and locate drops; bidir adds the return paths',
    queryClass: 'compared',
  },
  resolve: {
    name: 'resolve',
    usage: 'resolve <addresses> [vrf <vrf>|vlan <1-4096>] [around <text-time>] [json]',
    summary: 'Resolve addresses to hosts and interfaces',
  },
  query: {
    name: 'query',
    usage: 'query <sql> [around <text-time>|between <text-time> and <text-endtime>] [json|csv]',
    summary: 'Run SQL on current or historical tables, or on changes (default: last hour)',
    queryClass: 'queried',
  },
  'query-tables': {
    name: 'query-tables',
    usage: 'query show tables [json]',
    summary: 'List the tables available to SQL queries',
  },
  'query-fields': {
    name: 'query-fields',
    usage: 'query show fields <table> [json]',
    summary: 'List the columns of a SQL table',
  },
} as const satisfies Readonly<Record<string, QuerySpec>>

/** The lines of all questions that can be typed, in the order of the help. */
export function listQuerySpecs(tables: readonly Table[]): readonly QuerySpec[] {
  const { agents, diff, trace, resolve, ...others } = builtinQueries
  return [
    agents,
    ...tables.flatMap(({ shows }) => shows),
    ...Object.values(others),
    diff,
    ...Object.values(checkSpecs),
    trace,
    resolve,
  ]
}

const queryClasses = new Map(
  [...Object.values<QuerySpec>(builtinQueries), ...Object.values(checkSpecs)].map(({ name, queryClass }) => [
    name,
    queryClass,
  ]),
)

/** In which lane a question waits. */
export function classifyQuery({ question, args }: ShowRequest): QueryClass {
  const lane = queryClasses.get(question) ?? 'now'
  const readsHistory = [args.around, args.changes, args.explain, args.against].includes(true)
  return readsHistory && lane !== 'queried' ? 'past' : lane
}

/**
 * The question, which no line asks, of the completion at a prompt: for the names that begin with `prefix`, of
 * hosts, or of what `argument` of the question `of` names. The answer is a JSON list of at most 200.
 */
export const COMPLETION_QUERY = 'names'
/** The `argument` that asks for the moments that have a name. */
export const SNAPSHOT_ARGUMENT = 'moment'
