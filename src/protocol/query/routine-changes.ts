/** Recognizes changes that no operator made, for `netq diff`, the cause analysis and the console. */

type AnyRow = Readonly<Record<string, unknown>>

const DYNAMIC_PROTOCOLS = new Set([
  ...['kernel', 'bgp', 'ospf', 'isis', 'rip', 'ripng', 'babel', 'eigrp', 'openfabric', 'nhrp'],
  ...['zebra', 'bird', 'ra', 'dhcp'],
])

/** A route that several protocols have installed lists them all. */
export const isDynamicRoute = ({ protocol }: AnyRow): boolean =>
  String(protocol)
    .split(' ')
    .every((name) => DYNAMIC_PROTOCOLS.has(name))

/** Returns true for an ARP, NDP or MAC entry that appeared or expired. A move is not aging. */
export function isAgingEntry(table: string, before?: AnyRow | null, after?: AnyRow | null): boolean {
  if ((table !== 'neighbor' && table !== 'mac') || (before && after)) return false
  return (before ?? after)!.origin !== true
}
