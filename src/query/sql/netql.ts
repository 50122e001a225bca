import { sqlViews } from './views.ts'

/** Tables and fields of NetQL, the query language of NetQ 1.3, that have different names here. */
const TABLE_ALIASES = {
  bgpsession: 'bgp',
  clagsession: 'clag',
  macfdb: 'mac',
  mstpinfo: 'stp',
  node: 'agents',
}
const FIELD_ALIASES = {
  ifname: 'interface',
  peerifname: 'peerInterface',
  operstate: 'state',
  parentif: 'parent',
  accessvlan: 'pvid',
  routetype: 'type',
  isremote: 'remote',
  timestamp: 'lastChanged',
}

const foldName = (name: string) => name.toLowerCase().replaceAll('_', '')
const sqlNames: ReadonlyMap<string, string> = new Map([
  ...sqlViews
    .flatMap(({ name, fields }) => [name, ...Object.keys(fields)])
    .map((name) => [foldName(name), name] as const),
  ...Object.entries({ ...TABLE_ALIASES, ...FIELD_ALIASES }),
])

/** Translates a NetQL table or field name, such as `peer_name` to `peerName`. Other words are unchanged. */
export const translateNetqlName = (word: string) => sqlNames.get(foldName(word)) ?? word

/** Matches a quoted string, or a name that is optionally compared with a double-quoted pattern. */
const TOKEN_PATTERN = /'[^']*'|"[^"]*"|([\w.]+)(?:\s*(!?)=\s*"([^"]*)")?/g

/**
 * Translates NetQL, such as `FROM BgpSession WHERE peer_name="swp5*"`, to SQL. Patterns ignore case, because
 * NetQ's `Established` is `established` here.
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
