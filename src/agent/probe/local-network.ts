import { containsSubnet, isLinkLocal, parsePrefix } from '../../base/text/net/ip.ts'
import { formatRowKey, type Row, type Table } from '../../tables/core/table.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { isLoopbackOrLinkLocal, parseNexthop, routeTable } from '../../tables/l3/route.ts'
import { linkTable } from '../../tables/link/link.ts'
import type { RowSink } from '../pipeline-interfaces.ts'

/** A next hop of this node, and the address on its interface from which to probe it. */
export interface Gateway {
  readonly vrf: string
  readonly source: string
  readonly target: string
  /** The prefix of a route that uses it. */
  readonly prefix: string
}

export const MAX_GATEWAYS = 4
/** Routes other than default routes that are followed for their next hops. */
const MAX_STATIC_ROUTES = 256
/** A routing protocol watches its own next hops. iproute2 omits the protocol `boot`. */
const STATIC_PROTOCOLS: ReadonlySet<unknown> = new Set(['', 'boot', 'static', 'dhcp', 'ra'])

/** The smallest MTU of IPv6, that of Ethernet, and the largest of common switches. */
const MIN_MTU = 1280
const DEFAULT_MTU = 1500
const MAX_MTU = 9216
/** Their MTU says nothing about the packets that leave the node. */
const INTERNAL_LINK_TYPES: readonly unknown[] = ['loopback', 'dummy', 'vrf']

const isDefaultRoute = ({ prefix }: Row): boolean => prefix === '0.0.0.0/0' || prefix === '::/0'

/** This node's addresses and gateways, taken from the rows that the collector emits. */
export class LocalNetwork {
  /** Undefined until the addresses have been collected. */
  private addresses: Map<string, Row> | undefined
  private routes = new Map<string, Row>()
  private mtuByInterface: ReadonlyMap<unknown, number> = new Map()
  private cached: { readonly owned: ReadonlySet<string>; readonly gateways: readonly Gateway[] } | undefined

  get isKnown(): boolean {
    return this.addresses !== undefined
  }

  /** Those of default routes come first. */
  get gateways(): readonly Gateway[] {
    return this.derive().gateways
  }

  hasAddress(vrf: string, address: string): boolean {
    return this.derive().owned.has(`${vrf} ${address}`)
  }

  /** Returns the MTU of an address's interface or, for a loopback, the largest of any interface. */
  findMtu(vrf: string, address: string): number {
    const own = this.addresses?.values().find((row) => row.vrf === vrf && toBareAddress(row) === address)
    const mtu =
      this.mtuByInterface.get(own?.interface) ??
      Math.max(DEFAULT_MTU, ...new Set(this.mtuByInterface.values()))
    return Math.max(MIN_MTU, Math.min(MAX_MTU, mtu))
  }

  /** Returns a sink that passes everything on to `sink`, and updates this object. */
  tap(sink: RowSink): RowSink {
    const isFollowed = ({ name }: Table) => name === addressTable.name || name === routeTable.name
    return {
      onRows: (table, rows) => {
        sink.onRows(table, rows)
        if (table.name === linkTable.name) this.mtuByInterface = indexMtus(rows)
        if (isFollowed(table)) this.replace(table, addRows(new Map(), table, rows))
      },
      onSkipped: (table, entries) => sink.onSkipped?.(table, entries),
      beginSnapshot: (table) => {
        const snapshot = sink.beginSnapshot(table)
        if (!isFollowed(table)) return snapshot
        const collected = new Map<string, Row>()
        return {
          add: (rows) => {
            snapshot.add(rows)
            addRows(collected, table, rows)
          },
          end: () => {
            snapshot.end()
            this.replace(table, collected)
          },
        }
      },
      update: (table, before, after) => {
        sink.update(table, before, after)
        const rows = table.name === routeTable.name ? this.routes : this.addresses
        if (!isFollowed(table) || !rows) return
        for (const row of before) rows.delete(formatRowKey(table, row))
        this.replace(table, addRows(rows, table, after))
      },
      onHealthChange: () => sink.onHealthChange(),
    }
  }

  private replace(table: Table, rows: Map<string, Row>): void {
    if (table.name === routeTable.name) this.routes = rows
    else this.addresses = rows
    this.cached = undefined
  }

  private derive(): NonNullable<LocalNetwork['cached']> {
    if (this.cached) return this.cached
    const addresses = [...(this.addresses?.values() ?? [])]
    const owned = new Set(addresses.map((row) => `${row.vrf} ${toBareAddress(row)}`))
    const gateways = listGateways([...this.routes.values()], addresses)
      .filter(({ vrf, target }) => !owned.has(`${vrf} ${target}`))
      .slice(0, MAX_GATEWAYS)
    this.cached = { owned, gateways }
    return this.cached
  }
}

const toBareAddress = (row: Row): string => String(row.address).split('/')[0]!

function indexMtus(links: readonly Row[]): Map<unknown, number> {
  const external = links.filter(
    ({ type, mtu }) => typeof mtu === 'number' && !INTERNAL_LINK_TYPES.includes(type),
  )
  return new Map(external.map((row) => [row.interface, Number(row.mtu)]))
}

function addRows(followed: Map<string, Row>, table: Table, rows: readonly Row[]): Map<string, Row> {
  for (const row of rows) {
    const isWanted =
      table.name === addressTable.name ||
      isDefaultRoute(row) ||
      (followed.size < MAX_STATIC_ROUTES && STATIC_PROTOCOLS.has(row.protocol))
    if (isWanted) followed.set(formatRowKey(table, row), row)
  }
  return followed
}

/**
 * A next hop outside its interface's subnets counts only in a static route, as with `onlink`. In a learned
 * route it is the remote VTEP of EVPN, or the like.
 */
function listGateways(routes: Row[], addresses: readonly Row[]): Gateway[] {
  const routeByNexthop = new Map<string, Row>()
  for (const route of routes.sort((a, b) => Number(isDefaultRoute(a)) - Number(isDefaultRoute(b))))
    for (const text of route.nexthops as readonly string[]) routeByNexthop.set(text, route)
  const gateways = new Map<string, Gateway>()
  for (const [text, route] of routeByNexthop) {
    const { gateway = '', interface: name } = parseNexthop(text) ?? {}
    const address = parsePrefix(gateway)
    const prefix = String(route.prefix)
    if (!address) continue
    const candidates = addresses.filter(
      (row) => row.interface === name && parsePrefix(String(row.address))?.version === address.version,
    )
    const isStatic = STATIC_PROTOCOLS.has(route.protocol) && !isLinkLocal(gateway)
    const own =
      candidates.find((row) => containsSubnet(parsePrefix(String(row.address))!, address)) ??
      candidates.find((row) => isStatic && !isLinkLocal(String(row.address)))
    if (!own) continue
    const target = isLoopbackOrLinkLocal(gateway) && address?.version === 6 ? `${gateway}%${name}` : gateway
    gateways.set(`${own.vrf} ${target}`, { vrf: String(own.vrf), source: toBareAddress(own), target, prefix })
  }
  const toOrder = ({ prefix, vrf, target }: Gateway) =>
    `${isDefaultRoute({ prefix }) ? 0 : 1} ${vrf} ${target}`
  return [...gateways.values()].sort((a, b) => (toOrder(a) < toOrder(b) ? -1 : 1))
}
