/** Completes the routes of a polled device, which may lack local routes and outgoing interfaces. */

import { isLinkLocal, parsePrefix } from '../../base/text/net/ip.ts'
import { type Row, type StoredRow, toListItems } from '../../tables/core/table.ts'
import { isInternalAddress } from '../state/internal-addresses.ts'
import { RoutingTables } from './route-lookup.ts'
import { RouteRegistry } from './route-registry.ts'

/** The type of the default route that stands for routes that a device omits: those of IPv6, or of a VRF. */
export const UNKNOWN_ROUTES = 'not-provided'
/** The longest chain of routes through which a gateway is resolved. */
export const MAX_RECURSION_DEPTH = 4
const MAX_NEXT_HOPS = 128

/** Returns the gateway of a next hop that names no interface: `via 10.0.0.1`. */
export const findRecursiveGateway = (text: string): string | undefined => /^via (\S+)$/.exec(text)?.[1]

/** What the routes depend on of a device's links. */
export interface LinkFacts {
  readonly down: readonly string[]
  readonly loopbacks: readonly string[]
  readonly vrfs: readonly string[]
}

export function completePolledRoutes(
  allRoutes: readonly StoredRow[],
  allAddresses: readonly StoredRow[],
  links: LinkFacts,
): StoredRow[] {
  const addresses = allAddresses.filter((stored) => !isInternalAddress(stored))
  const internal = new Set(allAddresses.filter(isInternalAddress).map(({ row }) => row.interface))
  const routes = allRoutes.filter(({ row }) => !internal.has(toListItems(row.nexthops)[0] ?? ''))
  const down = new Set<unknown>(links.down)
  const loopbacks = new Set<unknown>(links.loopbacks)
  // The first local route wins, and an unnumbered port only borrows its address.
  const rank = ({ row }: StoredRow) => Number(!loopbacks.has(row.interface))
  const active = addresses.filter(({ row }) => !down.has(row.interface)).sort((a, b) => rank(a) - rank(b))
  const own = active.flatMap((stored) => {
    const text = String(stored.row.address)
    const subnet = isLinkLocal(text) && text.includes(':') ? undefined : parsePrefix(text)
    return subnet ? { stored, subnet, ip: text.split('/')[0]! } : []
  })
  const local = own.map(({ stored, subnet, ip }) =>
    toRoute(stored, `${ip}/${subnet.version === 4 ? 32 : 128}`, 'local'),
  )
  // Such a next hop is held with its gateway in place of the interface, until it is resolved.
  const parsable = routes.map((stored) => editRecursiveHops(stored, (gateway) => [gateway]))
  const resolve = createResolver(parsable, own)
  const resolved = routes.map((stored) =>
    editRecursiveHops(stored, (gateway) => resolve(String(stored.row.vrf), gateway)),
  )
  const sample = routes[0] ?? addresses[0]
  const hasIpv6 = routes.some(({ row }) => String(row.prefix).includes(':'))
  const toUnknown = (prefix: string) => (vrf: string) =>
    sample ? toRoute({ ...sample, row: { vrf } }, prefix, UNKNOWN_ROUTES) : []
  const ipv6 = hasIpv6 ? [] : [...new Set(['default', ...links.vrfs])].flatMap(toUnknown('::/0'))
  // An address implies a connected route.
  const addressed = new Set(
    own.flatMap(({ stored, subnet }) => (subnet.version === 4 ? String(stored.row.vrf) : [])),
  )
  const omitted = addressed.difference(new Set(['default', ...routes.map(({ row }) => row.vrf)]))
  return [...local, ...resolved, ...ipv6, ...[...omitted].flatMap(toUnknown('0.0.0.0/0'))]
}

function editRecursiveHops(stored: StoredRow, edit: (gateway: string) => readonly string[]): StoredRow {
  const texts = toListItems(stored.row.nexthops)
  if (!texts.some(findRecursiveGateway)) return stored
  const nexthops = texts.flatMap((text) => {
    const gateway = findRecursiveGateway(text)
    return gateway === undefined ? text : edit(gateway)
  })
  return { ...stored, row: { ...stored.row, nexthops: [...new Set(nexthops)] } }
}

function toRoute(address: StoredRow, prefix: string, type: string): StoredRow {
  const { vrf = 'default', interface: name } = address.row
  const nexthops = name === undefined ? [] : [String(name)]
  const row: Row = {
    vrf,
    prefix,
    type,
    metric: 0,
    origin: true,
    protocol: null,
    nexthops,
  }
  return { ...address, row }
}

/** Returns a function from a gateway to the next hops that lead to it, or to itself if there are none. */
function createResolver(routes: readonly StoredRow[], own: readonly { readonly ip: string }[]) {
  let tables: RoutingTables | undefined
  const ownIps = new Set(own.map(({ ip }) => ip))
  const cache = new Map<string, readonly string[]>()
  const resolve = (vrf: string, gateway: string, depth: number): readonly string[] => {
    const key = `${vrf} ${gateway} ${depth}`
    if (cache.has(key)) return cache.get(key)!
    tables ??= RoutingTables.parse(new RouteRegistry(), routes)
    // A gateway that is left unresolved ends its paths as unknown.
    if (depth === MAX_RECURSION_DEPTH) return [gateway]
    const route = tables.lookUp(vrf, gateway)
    // Routers do not resolve a gateway by the default route, unless configured to.
    const hops = route && route.prefix.length > 0 ? route.action.nextHops : []
    const found = hops.flatMap((hop) => {
      if (!hop) return []
      if (hop.overlay) return `vtep ${hop.gateway} ${hop.interface}`
      if (hop.gateway !== undefined) return `${hop.gateway}: ${hop.interface}`
      if (parsePrefix(hop.interface)) return resolve(vrf, hop.interface, depth + 1)
      // Some devices give their own address as the gateway of a connected route.
      return ownIps.has(gateway) ? hop.interface : `${gateway}: ${hop.interface}`
    })
    const distinct = [...new Set(found)]
    cache.set(
      key,
      distinct.length > MAX_NEXT_HOPS ? [...distinct.slice(0, MAX_NEXT_HOPS), gateway] : distinct,
    )
    return cache.get(key)!
  }
  return (vrf: string, gateway: string): readonly string[] => {
    const hops = resolve(vrf, gateway, 0)
    return hops.length > 0 ? hops : [gateway]
  }
}
