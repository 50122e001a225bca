import type { QueryRequest } from '../../base/protocol/local-api.ts'

/*
 * Protocol 1 identifies a query by its table and an index into that table's queries. Nodes may be upgraded
 * before or after the servers, so requests are converted in both directions. No other file knows this format.
 */

/** The queries of each table in protocol 1, in index order. */
const LEGACY_TABLE_QUERIES: Readonly<Record<string, readonly string[]>> = {
  agents: ['agents'],
  link: ['interfaces', 'interfaces-type'],
  port: ['interfaces-physical'],
  address: ['ip-addresses', 'ipv6-addresses'],
  route: ['ip-routes', 'ipv6-routes'],
  neighbor: ['ip-neighbors', 'ipv6-neighbors'],
  mac: ['macs'],
  lldp: ['lldp'],
  bgp: ['bgp'],
  services: ['services'],
  sensors: ['sensors'],
  ntp: ['ntp'],
  notifications: ['notifications'],
  'interface-stats': ['interface-stats'],
  names: ['names'],
}

interface LegacyShowRequest {
  readonly table: string
  readonly show: number
}

/** Converts a request from protocol 1. An unrecognized query is named after its table, and fails. */
export function fromLegacyRequest<T extends Pick<QueryRequest, 'args'>>(
  { table, show }: LegacyShowRequest,
  request: T,
): T & Pick<QueryRequest, 'question'> {
  const question = legacyQueries(table)?.[show] ?? table
  const { of } = request.args
  // Completion requests also named a table instead of a query.
  const args = typeof of === 'string' ? { ...request.args, of: legacyQueries(of)?.[0] ?? of } : request.args
  return { ...request, question, args }
}

/** Adds the legacy fields, so that a server of either version understands the request. */
export function addLegacyFields(request: QueryRequest): QueryRequest & Partial<LegacyShowRequest> {
  for (const [table, queries] of Object.entries(LEGACY_TABLE_QUERIES)) {
    const show = queries.indexOf(request.question)
    if (show >= 0) return { ...request, table, show }
  }
  return request
}

const legacyQueries = (table: string) =>
  Object.hasOwn(LEGACY_TABLE_QUERIES, table) ? LEGACY_TABLE_QUERIES[table] : undefined
