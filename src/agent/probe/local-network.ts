import { formatRowKey, type Row, type Table } from '../../tables/core/table.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { isLoopbackOrLinkLocal, parseNexthop, routeTable } from '../../tables/l3/route.ts'
import { containsSubnet, parsePrefix } from '../../text/net/ip.ts'
import type { RowSink } from '../pipeline-interfaces.ts'

/** A next hop of this node, and the address on its subnet from which to probe it. */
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

const isDefaultRoute = ({ prefix }: Row): boolean => prefix === '0.0.0.0/0' || prefix === '::/0'

/** This node's addresses and gateways, taken from the rows that the collector emits. */
export class LocalNetwork {
  /** Undefined until the addresses have been collected. */
  private addresses: Map<string, Row> | undefined
  private routes = new Map<string, Row>()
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

  /** Returns a sink that passes everything on to `sink`, and updates this object. */
  tap(sink: RowSink): RowSink {
    const isFollowed = ({ name }: Table) => name === addressTable.name || name === routeTable.name
    return {
      onRows: (table, rows) => {
        sink.onRows(table, rows)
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

/** Skips next hops outside the interface's subnets, such as the remote VTEP of an EVPN route. */
function listGateways(routes: Row[], addresses: readonly Row[]): Gateway[] {
  const prefixByNexthop = new Map<string, string>()
  for (const route of routes.sort((a, b) => Number(isDefaultRoute(a)) - Number(isDefaultRoute(b))))
    for (const text of route.nexthops as readonly string[]) prefixByNexthop.set(text, String(route.prefix))
  const gateways = new Map<string, Gateway>()
  for (const [text, prefix] of prefixByNexthop) {
    const { gateway = '', interface: name } = parseNexthop(text) ?? {}
    const address = parsePrefix(gateway)
    const own = addresses.find((row) => {
      const subnet = row.interface === name ? parsePrefix(String(row.address)) : undefined
      return address && subnet && containsSubnet(subnet, address)
    })
    if (!own) continue
    const target = isLoopbackOrLinkLocal(gateway) && address?.version === 6 ? `${gateway}%${name}` : gateway
    gateways.set(`${own.vrf} ${target}`, { vrf: String(own.vrf), source: toBareAddress(own), target, prefix })
  }
  const toOrder = ({ prefix, vrf, target }: Gateway) =>
    `${isDefaultRoute({ prefix }) ? 0 : 1} ${vrf} ${target}`
  return [...gateways.values()].sort((a, b) => (toOrder(a) < toOrder(b) ? -1 : 1))
}
