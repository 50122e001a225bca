import { formatIp, parsePrefix } from '../../../src/base/text/net/ip.ts'
import { getVersion } from '../network/draft.ts'
import type { Candidate, ChangeFamily } from './candidate.ts'

/** Docker's default, which no random network uses. */
const UNUSED_ADDRESS = '172.17.0.1/16'

/** Adds a bridge for guests, whose subnet may be in use elsewhere. */
export const overlapChanges: ChangeFamily = {
  name: 'overlap',
  weight: 5,
  isExtended: true,
  async list({ remoteEndpoints, random }) {
    const addresses = [toOverlappingAddress(random.pick(remoteEndpoints)), UNUSED_ADDRESS]
    return addresses.flatMap((address) => [addEmptyBridge(address), addBridgeWithGuest(address)])
  },
}

/** Returns the address that ends in .254 in the /24 of another, or in :fe in its /120. */
function toOverlappingAddress(ip: string): string {
  const parsed = parsePrefix(ip)!
  const address = formatIp({ ...parsed, bits: (parsed.bits & ~0xffn) | 0xfen })
  return `${address}/${getVersion(ip) === 4 ? 24 : 120}`
}

function addEmptyBridge(address: string): Candidate {
  return {
    summary: `add an empty bridge with ${address}`,
    apply: `ip link add guests9 up type bridge; ip address add ${address} dev guests9`,
    undo: 'ip link del guests9',
  }
}

function addBridgeWithGuest(address: string): Candidate {
  const { apply, undo } = addEmptyBridge(address)
  return {
    summary: `add a bridge with a guest and ${address}`,
    apply: `${apply}; ip link add guest8 up master guests9 type veth peer name guest9; ip link set guest9 up`,
    undo: `ip link del guest8; ${undo}`,
  }
}
