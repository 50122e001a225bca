import type { ShowRequest } from './local-api.ts'

/*
 * Build f0105f5 asks for a table and for the place of a show in the table's list of then. Nodes may be
 * upgraded before the servers and after them, so for one upgrade both forms go both ways. This file is all
 * that knows of the former one.
 */

/** By the names of the tables of f0105f5: their shows, in the order of then. */
const SHOWS: Readonly<Record<string, readonly string[]>> = {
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
export interface FormerRequest {
  readonly table: string
  readonly show: number
}

/**
 * Converts a request of build f0105f5. A query that it did not have keeps its table's name and is unknown.
 */
export function questionOfFormer<T extends Pick<ShowRequest, 'args'>>(
  { table, show }: FormerRequest,
  asked: T,
): T & Pick<ShowRequest, 'question'> {
  const question = shown(table)?.[show] ?? table
  const { of } = asked.args
  // Of whose rows the names are was said by the table, too.
  const args = typeof of === 'string' ? { ...asked.args, of: shown(of)?.[0] ?? of } : asked.args
  return { ...asked, question, args }
}

/** The same question in both forms: whichever of them the server reads, it is asked for the same. */
export function inBothForms(request: ShowRequest): ShowRequest & Partial<FormerRequest> {
  for (const [table, shows] of Object.entries(SHOWS)) {
    const show = shows.indexOf(request.question)
    if (show >= 0) return { ...request, table, show }
  }
  return request
}

const shown = (table: string) => (Object.hasOwn(SHOWS, table) ? SHOWS[table] : undefined)
