import { sqlViews } from './views.ts'

/** Tables and fields of NetQL, the query language of NetQ 1.3, that have another name here. */
const TABLE_ALIASES = {
  bgpsession: 'bgp',
  clagsession: 'clag',
  macfdb: 'mac',
  mstpinfo: 'stp',
  node: 'agents',
}
const FIELD_ALIASES = {
  ...{ ifname: 'interface', peerifname: 'peerInterface', operstate: 'state', parentif: 'parent' },
  ...{ accessvlan: 'pvid', routetype: 'type', isremote: 'remote', timestamp: 'lastChanged' },
}

const foldName = (name: string) => name.toLowerCase().replaceAll('_', '')
const sqlNames: ReadonlyMap<string, string> = new Map([
  ...sqlViews
    .flatMap(({ name, fields }) => [name, ...Object.keys(fields)])
    .map((name) => [foldName(name), name] as const),
  ...Object.entries({ ...TABLE_ALIASES, ...FIELD_ALIASES }),
])

/** Ours for a table or a field of NetQL: `peer_name` is `peerName`. Any other word stays. */
export const translateNetqlName = (word: string) => sqlNames.get(foldName(word)) ?? word

/** A text of SQL; or a name, which may be compared with a pattern in double quotes. */
const TOKEN_PATTERN = /'[^']*'|"[^"]*"|([\w.]+)(?:\s*(!?)=\s*"([^"]*)")?/g

/**
 * A query of NetQL as SQL: `FROM BgpSession WHERE peer_name="swp5*"`. Patterns heed no capitals: NetQ's
 * `Established` is `established` here.
 */
export function translateNetql(netql: string): string {
  return netql.replace(TOKEN_PATTERN, (text, name?: string, negation?: string, pattern?: string) => {
    if (name === undefined) return text
    const sqlName = name.replace(/\w+/g, translateNetqlName)
    if (pattern === undefined) return sqlName
    const glob = pattern.toLowerCase().replaceAll("'", "''")
    return `lower(ifnull(${sqlName}, '')) ${negation ? 'not ' : ''}glob '${glob}'`
  })
}
