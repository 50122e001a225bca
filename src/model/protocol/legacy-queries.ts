import type { ShowRequest } from './local-api.ts'

/*
 * Build f0105f5 asks for a table and for the place of a show in the table's list of then. Nodes may be
 * upgraded before the servers and after them, so for one upgrade both forms go both ways. This file is all
 * that knows of the former one.
 */

/** By the names of the tables of f0105f5: their shows, in the order of then. */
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

/** How f0105f5 asks a question. */
export interface LegacyShowRequest {
  readonly table: string
  readonly show: number
}

/**
 * Converts a request of build f0105f5. A query that it did not have keeps its table's name and is unknown.
 */
export function fromLegacyRequest<T extends Pick<ShowRequest, 'args'>>(
  { table, show }: LegacyShowRequest,
  request: T,
): T & Pick<ShowRequest, 'question'> {
  const question = legacyQueries(table)?.[show] ?? table
  const { of } = request.args
  // Of whose rows the names are was said by the table, too.
  const args = typeof of === 'string' ? { ...request.args, of: legacyQueries(of)?.[0] ?? of } : request.args
  return { ...request, question, args }
}

/** The same question in both forms: whichever of them the server reads, it is asked for the same. */
export function addLegacyFields(request: ShowRequest): ShowRequest & Partial<LegacyShowRequest> {
  for (const [table, queries] of Object.entries(LEGACY_TABLE_QUERIES)) {
    const show = queries.indexOf(request.question)
    if (show >= 0) return { ...request, table, show }
  }
  return request
}

const legacyQueries = (table: string) =>
  Object.hasOwn(LEGACY_TABLE_QUERIES, table) ? LEGACY_TABLE_QUERIES[table] : undefined
