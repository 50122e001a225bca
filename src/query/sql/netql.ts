import { sqlViews } from './views.ts'

/** Tables and fields of NetQL, the query language of NetQ 1.3, that have another name here. */
const TABLES = { bgpsession: 'bgp', clagsession: 'clag', macfdb: 'mac', mstpinfo: 'stp', node: 'agents' }
const FIELDS = {
  ...{ ifname: 'interface', peerifname: 'peerInterface', operstate: 'state', parentif: 'parent' },
  ...{ accessvlan: 'pvid', routetype: 'type', isremote: 'remote', timestamp: 'lastChanged' },
}

const folded = (name: string) => name.toLowerCase().replaceAll('_', '')
const names: ReadonlyMap<string, string> = new Map([
  ...sqlViews
    .flatMap(({ name, fields }) => [name, ...Object.keys(fields)])
    .map((name) => [folded(name), name] as const),
  ...Object.entries({ ...TABLES, ...FIELDS }),
])

/** Ours for a table or a field of NetQL: `peer_name` is `peerName`. Any other word stays. */
export const translateNetqlName = (word: string) => names.get(folded(word)) ?? word

/** A text of SQL; or a name, which may be compared with a pattern in double quotes. */
const PART = /'[^']*'|"[^"]*"|([\w.]+)(?:\s*(!?)=\s*"([^"]*)")?/g

/**
 * A query of NetQL as SQL: `FROM BgpSession WHERE peer_name="swp5*"`. Patterns heed no capitals: NetQ's
 * `Established` is `established` here.
 */
export function translateNetql(netql: string): string {
  return netql.replace(PART, (text, name?: string, not?: string, pattern?: string) => {
    if (name === undefined) return text
    const own = name.replace(/\w+/g, translateNetqlName)
    if (pattern === undefined) return own
    const glob = pattern.toLowerCase().replaceAll("'", "''")
    return `lower(ifnull(${own}, '')) ${not ? 'not ' : ''}glob '${glob}'`
  })
}
