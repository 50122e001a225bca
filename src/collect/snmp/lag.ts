/** Link aggregation, from IEEE8023-LAG-MIB and the interface stack. */

import { isLacpInSync } from '../../tables/link/lacp.ts'
import { type InterfaceDirectory, isPortType } from './interfaces.ts'
import { type Columns, defineColumns, MIB_2, type MibReader } from './mib-reader.ts'
import { listSetBits, type MaybeValue, toBytes, toInteger } from './values.ts'

const LAG_PORT_ENTRY = '1.2.840.10006.300.43.1.2.1.1'
const MEMBER_COLUMNS = defineColumns(LAG_PORT_ENTRY, { selected: 12, attached: 13 })
const STACK_COLUMNS = defineColumns(`${MIB_2}.31.1.2.1`, { status: 3 })
export const LACP_COLUMNS = defineColumns(LAG_PORT_ENTRY, { actor: 21, partner: 23 })

/** The ifIndex of each member's aggregate, by the member's ifIndex. */
export type BondMembers = ReadonlyMap<string, string>

export async function readBondMembers(mib: MibReader, directory: InterfaceDirectory): Promise<BondMembers> {
  const hasBond = [...directory.byIndex.values()].some(({ type }) => type === 'bond')
  // An aggregate with an unusual name and type is known only from its members.
  const members = await (hasBond ? mib.walk(MEMBER_COLUMNS) : mib.walkOptional(MEMBER_COLUMNS))
  const stack = hasBond ? [...(await mib.walk(STACK_COLUMNS)).status.keys()] : []
  return parseBondMembers(members, stack, directory)
}

/** @param stack pairs of ifIndexes, as `higher.lower` */
function parseBondMembers(
  { selected, attached }: Columns<typeof MEMBER_COLUMNS>,
  stack: readonly string[],
  { byIndex }: InterfaceDirectory,
): BondMembers {
  const byName = new Map([...byIndex.values()].map((item) => [item.name, item]))
  // Junos stacks the units of an aggregate on the units of its members.
  const findPort = (index: string | number | undefined) => {
    const item = byIndex.get(String(index))
    return byName.get(item?.parent ?? '') ?? item
  }
  const members = new Map<string, string>()
  for (const [higher, lower] of stack.map((pair) => pair.split('.').map(findPort)))
    if (higher?.type === 'bond' && lower && isPortType(lower.type)) members.set(lower.index, higher.index)
  for (const index of new Set([...attached.keys(), ...selected.keys()])) {
    const port = findPort(index)
    const bond = findPort(toInteger(attached.get(index)) || toInteger(selected.get(index)))
    // A port that is not aggregated may name itself.
    if (port && bond && isPortType(port.type) && !isPortType(bond.type)) members.set(port.index, bond.index)
  }
  return members
}

/** IEEE 802.3ad port state bits. */
const ACTIVITY_BIT = 0x01
const AGGREGATION_BIT = 0x04
const DEFAULTED_BIT = 0x40

/** LacpState is BITS, which puts the protocol's lowest bit first. */
function toPortState(value: MaybeValue): number | undefined {
  const bytes = toBytes(value)
  if (bytes?.length !== 1) return undefined
  const state = listSetBits(bytes, 0).reduce((bits, position) => bits | (1 << position), 0)
  // Some agents send the protocol's byte instead. Read as BITS, one in sync would be expired and passive.
  const isProtocolByte = (bytes[0]! & 0xfd) === 0x3d
  return isProtocolByte ? bytes[0] : state
}

/** Returns a member's `lacp` field, or null if it does not run LACP. */
export function parseLacpState(
  columns: Columns<typeof LACP_COLUMNS>,
  index: string,
  isUp: boolean,
): string | null {
  const actor = toPortState(columns.actor.get(index))
  const partner = toPortState(columns.partner.get(index)) ?? actor
  if (!actor || partner === undefined) return null
  // The members of a static aggregate keep the default states, in which neither end is active.
  if (((actor | partner) & ACTIVITY_BIT) === 0 || (actor & AGGREGATION_BIT) === 0) return null
  if (!isUp) return 'down'
  if ((actor & DEFAULTED_BIT) !== 0 || partner === 0) return 'no partner'
  return isLacpInSync(actor, partner) ? 'up' : 'not in sync'
}
