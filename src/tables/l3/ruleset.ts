import type { Table } from '../core/table.ts'

/**
 * The netfilter rules that traces and checks evaluate: one row per chain, and per named set or map.
 *
 * - `kind` is `nftables`, which includes iptables-nft, `iptables` for the legacy tables, or `ipset`. The
 *   `tableName` of an ipset is its type, such as `hash:net`. A `sysctl` chain stands for a setting that
 *   drops pings.
 * - The set of the kind `ipvs` has the virtual services, as `tcp 10.96.0.1 443` or `fwmark 0x00000001`. An
 *   address may be a prefix, and the port 0 stands for all.
 * - `hook` starts with `arp-` or `bridge-` in those families, so that no release takes it for an IP hook.
 * - `type` is `filter`, `route` or `nat` for a base chain, `chain` for any other, `set`, or `large-set`
 *   for a set whose elements exceed a limit.
 * - `entries` has the rules as `nft` or `iptables-save` prints them, without counters, or the elements of a
 *   set. It is null if they exceed a limit, or change without notice.
 */
export const rulesetTable: Table = {
  name: 'ruleset',
  fields: ['kind', 'family', 'tableName', 'type', 'name', 'hook', 'priority', 'devices', 'policy', 'entries'],
  types: { integer: ['priority'], list: ['devices', 'entries'] },
  keys: ['kind', 'family', 'tableName', 'type', 'name'],
  shows: [],
}
