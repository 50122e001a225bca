import type { QueryRequest } from '../../protocol/cluster/local-api.ts'
import type { builtinQueries } from '../../protocol/query/specs.ts'
import { tables } from '../../tables/index.ts'

/** The words that select every site and this cluster. No site can have them as its name. */
export const ALL_SITES = 'all'
export const LOCAL_SITE = 'local'
/** Too short for an API token that was pasted in the wrong place. */
export const SITE_NAME_PATTERN = /^[A-Za-z0-9][\w.-]{0,31}$/

export const isSiteSelection = (text: string): boolean =>
  text.split(',').every((name) => SITE_NAME_PATTERN.test(name))

/** The others describe one cluster's paths, files or operators, or have no rows that could be merged. */
const BUILTIN_SITE_QUERIES: readonly (keyof typeof builtinQueries)[] = [
  ...([
    'agents',
    'node-summary',
    'devices',
    'device-candidates',
    'labels',
    'alerts',
    'outages',
    'resolve',
  ] as const),
  ...(['changes', 'key-changes', 'events', 'mac-history', 'address-history'] as const),
  ...(['notifications', 'silences', 'validation', 'validation-history', 'tca'] as const),
  ...(['interface-stats', 'interface-utilization', 'ethtool-stats', 'resource-util', 'dom'] as const),
]

export const isSiteQuery = (question: string): boolean =>
  question.startsWith('check-') ||
  BUILTIN_SITE_QUERIES.some((name) => name === question) ||
  tables.some(({ shows }) => shows.some(({ name }) => name === question))

/** A request for sites travels under its query's name with this prefix. */
export const SITE_QUERY_PREFIX = 'sites:'

export const toWireRequest = (request: QueryRequest): QueryRequest =>
  request.site === undefined ? request : { ...request, question: SITE_QUERY_PREFIX + request.question }
