/** The three BGP tables, from one description of each session. */

import {
  BGP_PFX_RX_FAMILIES,
  type BGP_STATE_SHUT_DOWN,
  bgpDetailsTable,
  bgpPrefixesTable,
  bgpTable,
} from '../../tables/routing/bgp.ts'
import type { PartialRow } from '../readings.ts'
import { buildRows, type ParsedEntries, toSortedSet } from './rows.ts'
import type { CommandOutputs, TableParser } from './vendor.ts'

export interface BgpSession {
  readonly vrf: string
  /** The peer's address, or the interface of an unnumbered session. */
  readonly peerName: string
  readonly asn: number | undefined
  readonly peerAsn: number | undefined
  readonly state: 'established' | 'failed' | typeof BGP_STATE_SHUT_DOWN
  /** Why it is down. It must not follow the cycle of Idle, Connect and Active. */
  readonly reason?: string | undefined
  /** The numbers of received prefixes, by family. */
  readonly prefixes: ReadonlyMap<string, number>
  /** Fields of `bgp-details`. */
  readonly details: PartialRow
}

/** @param parse returns undefined if the device may not be telling its sessions */
export function defineBgpTables<Id extends string>(
  inputs: Pick<TableParser<Id>, 'needs' | 'uses'>,
  parse: (outputs: CommandOutputs<Id>) => ParsedEntries<BgpSession> | undefined,
): TableParser<Id>[] {
  const builders = [
    [bgpTable, toSessionFields],
    [bgpPrefixesTable, toPrefixFields],
    [bgpDetailsTable, ({ details }: BgpSession) => details],
  ] as const
  return builders.map(([table, toFields]) => ({
    table,
    ...inputs,
    parse: (outputs) => {
      const sessions = parse(outputs)
      const toRow = (one: BgpSession) => ({ vrf: one.vrf, peerName: one.peerName, ...toFields(one) })
      return sessions && buildRows(table, sessions.items, toRow, sessions.leftOut)
    },
  }))
}

function toSessionFields({ asn, peerAsn, state, reason }: BgpSession): PartialRow {
  return { asn, peerAsn, state, reason: state === 'failed' ? reason : null }
}

function toPrefixFields({ prefixes }: BgpSession): PartialRow {
  return {
    pfxRx: BGP_PFX_RX_FAMILIES.map((family) => prefixes.get(family) ?? '-').join('/'),
    prefixes: toSortedSet([...prefixes].map(([family, count]) => `${family}: ${count}`)),
  }
}
