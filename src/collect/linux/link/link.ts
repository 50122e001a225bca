import { naturalCompare } from '../../../base/text/format/natural-sort.ts'
import { dropUnsetAddress } from '../../../tables/core/placeholders.ts'
import type { JsonObject } from '../../../tables/core/source-definitions.ts'
import type { Row } from '../../../tables/core/table.ts'
import { isLacpInSync } from '../../../tables/link/lacp.ts'
import { isPhysicalPortName, linkTable } from '../../../tables/link/link.ts'
import { getNumber, getObject, getString } from '../core/json-getters.ts'
import { defineLinuxTable } from '../core/linux-table.ts'
import { bridgeVlanSource, type PortVlans, parsePortVlans } from './bridge-vlans.ts'
import {
  createInterfaceVrfLookup,
  createVlanAwareLookup,
  interfaceSource,
  type LinuxLink,
  parseInterfaces,
} from './interface-source.ts'
import { getTeamLacpState, parseTeams, type TeamState, teamSource, toTeamFields } from './team.ts'

/** Link kinds that are never treated as ports, whatever the interface is named. */
const NON_PORT_KINDS = new Set(['bond', 'bridge', 'macvlan', 'team', 'vlan', 'vrf', 'vxlan'])
/** Link kinds that have a VNI. */
const OVERLAY_KINDS: readonly unknown[] = ['vxlan', 'geneve']

export const linuxLinkTable = defineLinuxTable(linkTable, {
  sources: [interfaceSource, bridgeVlanSource, teamSource],
  parse: ([interfaces, vlans, teams]) =>
    interfaces === undefined
      ? []
      : toLinkRows(parseInterfaces(interfaces), parsePortVlans(vlans), parseTeams(teams)),
})

function toLinkRows(
  interfaces: readonly LinuxLink[],
  ports: ReadonlyMap<string, PortVlans>,
  teams: ReadonlyMap<string, TeamState>,
): Row[] {
  const vrf = createInterfaceVrfLookup(interfaces)
  const members = Map.groupBy(interfaces, ({ master }) => master || null)
  const isVlanAware = createVlanAwareLookup(interfaces)
  const byName = new Map(interfaces.map((device) => [device.name, device]))
  return interfaces.map((device) => {
    const port = isVlanAware(device.name) ? ports.get(device.name) : undefined
    const memberNames = (members.get(device.name) ?? []).map(({ name }) => name).sort(naturalCompare)
    const id = getNumber(device.data, 'id')
    return {
      interface: device.name,
      type: getLinkType(device),
      state: getLinkState(device),
      adminState: device.flags.includes('UP') ? 'up' : 'down',
      vrf: vrf(device.name),
      mtu: device.mtu,
      macAddress: device.macAddress,
      master: device.master,
      // A veth's `link` is its peer, not a parent.
      parent: device.kind === undefined || device.kind === 'veth' ? null : device.parent,
      members: memberNames,
      vlans: device.kind === 'vlan' && id !== undefined ? [`${id}`] : (port?.vlans ?? []),
      pvid: port?.pvid ?? null,
      vni: OVERLAY_KINDS.includes(device.kind) && device.data.external !== true ? (id ?? null) : null,
      vtep: device.kind === 'vxlan' ? getTunnelAddress(device.data, 'local', 'local6') : null,
      mode: getString(device.data, 'mode') ?? null,
      tableId: device.kind === 'vrf' ? (getNumber(device.data, 'table') ?? null) : null,
      kind: device.kind ?? null,
      lacp:
        device.masterKind === 'bond' && device.master
          ? getLacpState(device, byName.get(device.master))
          : null,
      active:
        device.kind === 'bond' ? memberNames.filter((name) => isActiveBondMember(byName.get(name)!)) : [],
      local: device.kind === 'vxlan' ? null : getTunnelAddress(device.data, 'local', 'local6'),
      remote: getTunnelAddress(device.data, 'remote', 'remote6', 'group', 'group6'),
      learning: typeof device.data.learning === 'boolean' ? device.data.learning : null,
      ...(device.kind === 'team' &&
        toTeamFields(
          teams.get(device.name),
          memberNames.map((name) => byName.get(name)!),
        )),
      ...(teams.has(device.master ?? '') && { lacp: getTeamLacpState(teams.get(device.master!)!, device) }),
    }
  })
}

/** Returns the tunnel address in the first of `fields` that is set, or null for `any`. */
function getTunnelAddress(data: JsonObject, ...fields: readonly string[]): string | null {
  const address = fields.map((field) => getString(data, field)).find((text) => text !== undefined)
  return dropUnsetAddress(address)
}

/** Returns the link kind, except for interfaces named like ports, which are virtual inside a container. */
function getLinkType({ name, kind, linkType }: LinuxLink): string {
  if (linkType === 'loopback') return 'loopback'
  if (kind !== undefined && (NON_PORT_KINDS.has(kind) || linkType !== 'ether' || !isPhysicalPortName(name)))
    return kind
  return linkType === 'ether' ? (name.startsWith('swp') ? 'swp' : 'eth') : (linkType ?? 'unknown')
}

/** Drivers without carrier detection (loopback, VXLAN) report UNKNOWN, so LOWER_UP decides. */
function getLinkState({ operstate, flags }: LinuxLink): string {
  if (operstate === 'UP') return 'up'
  if (operstate === 'UNKNOWN') return flags.includes('LOWER_UP') ? 'up' : 'down'
  return operstate === 'TESTING' || operstate === 'DORMANT' ? operstate.toLowerCase() : 'down'
}

/** The Defaulted bit of an IEEE 802.3ad port state. */
const LACP_DEFAULTED_BIT = 0x40

/**
 * Returns `up` if both ends of a bond member forward traffic, otherwise the reason, or null without LACP.
 * Link state is checked first, because the kernel keeps the last LACP bits of a link that is down.
 */
function getLacpState(member: LinuxLink, bond: LinuxLink | undefined): string | null {
  const actor = getNumber(member.port, 'ad_actor_oper_port_state')
  if (actor === undefined || !bond || getString(bond.data, 'mode') !== '802.3ad') return null
  if (!isUp(member)) return 'down'
  const partner = getNumber(member.port, 'ad_partner_oper_port_state') ?? actor
  if ((actor & LACP_DEFAULTED_BIT) !== 0 || partner === 0) return 'no partner'
  const activeAggregator = getNumber(getObject(bond.data, 'ad_info'), 'aggregator')
  // A member with a different partner or speed waits in a separate aggregator.
  if (activeAggregator !== undefined && getNumber(member.port, 'ad_aggregator_id') !== activeAggregator)
    return 'not aggregated'
  return isLacpInSync(actor, partner) ? 'up' : 'not in sync'
}

/** Returns true if the member carries traffic. Without any LACP partner, the kernel still uses one member. */
function isActiveBondMember(member: LinuxLink): boolean {
  return isUp(member) && getString(member.port, 'state') !== 'BACKUP'
}

function isUp({ port, flags }: LinuxLink): boolean {
  const state = getString(port, 'mii_status')
  return state === undefined ? flags.includes('LOWER_UP') : state === 'UP'
}
