import { clagTable } from '../../tables/l2/clag.ts'
import { findSetting } from '../vendors/config.ts'
import { buildRows, toSortedSet } from '../vendors/rows.ts'
import {
  type Fields,
  getAt,
  requireValue,
  toInteger,
  toIp,
  toMac,
  toObject,
  toText,
} from '../vendors/values.ts'
import type { ParsedRows } from '../vendors/vendor.ts'
import type { NxosOutputs } from './commands.ts'
import { isAbsentFromConfig } from './config.ts'
import { listKnownInterfaces } from './interfaces.ts'
import { parseLldp } from './lldp.ts'
import { isUp, listRows, toInterfaceName } from './output.ts'
import { findVtep } from './overlay.ts'

export const findPeerLink = (outputs: NxosOutputs): string | undefined =>
  toInterfaceName(listRows(outputs.vpc, 'peerlink')[0]?.['peerlink-ifindex']) ??
  listKnownInterfaces(outputs).find(({ config }) => findSetting(config, /^vpc (peer-link)$/))?.name

/** vPC knows its peer only by address, so LLDP supplies the name. */
function findPeerName(outputs: NxosOutputs, peerLink: string | undefined): string | undefined {
  const members = listKnownInterfaces(outputs).filter(({ bond }) => peerLink && bond === peerLink)
  // The members of a virtual peer link are on no cable to the peer.
  if (/^enabled/i.test(`${getAt(outputs.vpc, 'virtual-peerlink')}`)) return undefined
  try {
    const neighbors = parseLldp(outputs).rows.filter((row) =>
      members.some(({ name }) => name === row.interface),
    )
    return toSortedSet(neighbors.map((row) => String(row.peerHostname)))[0]
  } catch {
    return undefined
  }
}

const isInconsistent = (value: unknown) => /^(?:inconsistent|failed)/i.test(toText(value) ?? '')

export function parseVpc(outputs: NxosOutputs): ParsedRows | undefined {
  const vpc = toObject(outputs.vpc)
  if (Object.keys(vpc).length === 0)
    return isAbsentFromConfig(outputs, /^vpc domain (\d+)/) ? { rows: [] } : undefined
  if (/^not.configured/i.test(`${vpc['vpc-domain-id']}`)) return { rows: [] }
  const domain = requireValue(toInteger(vpc['vpc-domain-id']), '"vpc-domain-id"')
  const isPaired = requireValue(toText(vpc['vpc-peer-status']), '"vpc-peer-status"') === 'peer-ok'
  // The state of the peer's own bond is not reported. It is in the peer's row.
  const classify = (row: Fields) => {
    if (!isUp(row['vpc-port-state'])) return 'down'
    const isConsistent = ![vpc['vpc-peer-consistency'], row['vpc-consistency']].some(isInconsistent)
    return isPaired && isConsistent ? 'dual' : 'single'
  }
  const bonds = Map.groupBy(listRows(vpc, 'vpc'), classify)
  const list = (group: 'dual' | 'single' | 'down') =>
    toSortedSet(
      (bonds.get(group) ?? []).map((row) => {
        const name = toInterfaceName(row['vpc-ifindex'])
        const reason = isInconsistent(row['vpc-consistency']) ? 'inconsistent' : 'down'
        return name && group === 'down' ? `${name} ${reason}` : name
      }),
    )
  // In `primary, operational secondary`, the last word counts.
  const role = /(?:primary|secondary)$/.exec(toText(vpc['vpc-role']) ?? '')?.[0]
  const keepalive = toText(vpc['vpc-peer-keepalive-status'])
  const backupIp = toIp(getAt(outputs.vpcKeepalive, 'vpc-keepalive-dest'))
  const peerInterface = findPeerLink(outputs)
  return buildRows(clagTable, [vpc], () => ({
    // A pair that has never formed has no system MAC address.
    sysMac: toMac(getAt(outputs.vpcRole, 'vpc-system-mac')) ?? `domain ${domain}`,
    ...{ role, state: isPaired ? 'up' : 'down', peerInterface, backupIp },
    peer: findPeerName(outputs, peerInterface) ?? backupIp,
    peerRole: isPaired && role ? (role === 'primary' ? 'secondary' : 'primary') : null,
    backup: keepalive && (keepalive === 'peer-alive' ? 'up' : 'down'),
    anycastIp: findVtep(outputs)?.ip,
    ...{ dual: list('dual'), single: list('single'), down: list('down') },
  }))
}
