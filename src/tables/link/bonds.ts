import { getNumber, getObject, getString } from '../core/json.ts'
import type { LinuxInterface } from './ip-link.ts'

/** IEEE 802.3ad port state bits: Synchronization, Collecting and Distributing; and Defaulted. */
const LACP_ACTIVE_BITS = 0x38
const LACP_DEFAULTED_BIT = 0x40

/**
 * Returns `up` if both ends of a bond member forward traffic, otherwise the reason, or null without LACP.
 * Link state is checked first, because the kernel keeps the last LACP bits of a link that is down.
 */
export function getLacpState(member: LinuxInterface, bond: LinuxInterface | undefined): string | null {
  const actor = getNumber(member.port, 'ad_actor_oper_port_state')
  if (actor === undefined || !bond || getString(bond.data, 'mode') !== '802.3ad') return null
  if (!isUp(member)) return 'down'
  const partner = getNumber(member.port, 'ad_partner_oper_port_state') ?? actor
  if ((actor & LACP_DEFAULTED_BIT) !== 0 || partner === 0) return 'no partner'
  const activeAggregator = getNumber(getObject(bond.data, 'ad_info'), 'aggregator')
  // A member with a different partner or speed waits in a separate aggregator.
  if (activeAggregator !== undefined && getNumber(member.port, 'ad_aggregator_id') !== activeAggregator)
    return 'not aggregated'
  return (actor & partner & LACP_ACTIVE_BITS) === LACP_ACTIVE_BITS ? 'up' : 'not in sync'
}

/**
 * Returns true if the member carries traffic. If LACP finds no partner at all, the kernel still uses one
 * member.
 */
export function isActiveBondMember(member: LinuxInterface): boolean {
  return isUp(member) && getString(member.port, 'state') !== 'BACKUP'
}

function isUp({ port, flags }: LinuxInterface): boolean {
  const state = getString(port, 'mii_status')
  return state === undefined ? flags.includes('LOWER_UP') : state === 'UP'
}
