import { getNumber, getObject, getString } from '../core/json.ts'
import type { LinuxInterface } from './ip-link.ts'

/**
 * A port's bits in IEEE 802.3ad: in sync, collecting and distributing together; default values for a
 * partner.
 */
const LACP_ACTIVE_BITS = 0x38
const LACP_DEFAULTED_BIT = 0x40

/**
 * How LACP stands with a member of a bond: `up` where both ends let traffic through, else why not; null where
 * there is no LACP. Of a link that is down the kernel keeps the last bits.
 */
export function getLacpState(member: LinuxInterface, bond: LinuxInterface | undefined): string | null {
  const actor = getNumber(member.port, 'ad_actor_oper_port_state')
  if (actor === undefined || !bond || getString(bond.data, 'mode') !== '802.3ad') return null
  if (!isUp(member)) return 'down'
  const partner = getNumber(member.port, 'ad_partner_oper_port_state') ?? actor
  if ((actor & LACP_DEFAULTED_BIT) !== 0 || partner === 0) return 'no partner'
  const activeAggregator = getNumber(getObject(bond.data, 'ad_info'), 'aggregator')
  // Another partner than that of the other members, or another speed: it waits as a group of its own.
  if (activeAggregator !== undefined && getNumber(member.port, 'ad_aggregator_id') !== activeAggregator)
    return 'not aggregated'
  return (actor & partner & LACP_ACTIVE_BITS) === LACP_ACTIVE_BITS ? 'up' : 'not in sync'
}

/**
 * Whether a member of a bond carries traffic, as the kernel has it. Where LACP finds no partner at all, one
 * member does without.
 */
export function isActiveBondMember(member: LinuxInterface): boolean {
  return isUp(member) && getString(member.port, 'state') !== 'BACKUP'
}

function isUp({ port, flags }: LinuxInterface): boolean {
  const state = getString(port, 'mii_status')
  return state === undefined ? flags.includes('LOWER_UP') : state === 'UP'
}
