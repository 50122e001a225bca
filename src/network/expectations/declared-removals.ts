import { formatIp, parsePrefix, toNetworkAddress } from '../../base/text/net/ip.ts'
import {
  compileDeclaration,
  type Declaration,
  namesRemoval,
} from '../../protocol/change-gate/declarations.ts'
import type { DeclaredAddress } from '../../protocol/change-gate/requests.ts'
import { nameRow } from '../../tables/core/row-names.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { routeTable } from '../../tables/l3/route.ts'
import { getIpVersion } from '../forwarding/packet.ts'
import { listInterfaceSubnets } from '../graph/endpoints.ts'
import { findPaths } from '../graph/path-model.ts'
import type { NetworkState } from '../state/network-state.ts'
import { Baseline, type Loss } from './baseline.ts'
import { type BaselineSource, type DestinationKey, toAgentlessKey, toPlainSource } from './baseline-keys.ts'
import { MAX_ORIGINS } from './baseline-learner.ts'
import { findExactRoute } from './route-holdings.ts'
import { toBareAddress } from './routing-ports.ts'

/** What a planned change may remove. */
export interface RemovalDeclarations {
  readonly expect: readonly string[]
  /** The addresses that its patterns selected at its start. The present rows cannot tell that. */
  readonly addresses?: readonly DeclaredAddress[] | undefined
}

/**
 * Tells which losses follow from the removals that a change has declared. An object counts only if it is
 * known to be gone from where it came from, so a prefix that fails to get out is still a loss.
 */
export class DeclaredRemovals {
  private readonly snapshot: NetworkState
  private readonly routePatterns: readonly Declaration[]
  private readonly addresses: readonly DeclaredAddress[]
  private readonly goneKeys = new Map<DestinationKey, boolean>()

  /** @param snapshot the one in which the losses were found */
  constructor(snapshot: NetworkState, { expect, addresses = [] }: RemovalDeclarations) {
    this.snapshot = snapshot
    this.addresses = addresses
    this.routePatterns = expect
      .map((text) => compileDeclaration(text, snapshot))
      .filter((pattern) => pattern.kind === routeTable.name && namesRemoval(pattern))
  }

  /** True if a finding has losses, and the removals explain every one. */
  explainsAll(finding: { listLosses?(): readonly Loss[] }): boolean {
    if (this.routePatterns.length + this.addresses.length === 0) return false
    const losses = finding.listLosses?.() ?? []
    const isExplained = ([key, sources]: Loss) =>
      this.isGone(key) || [...sources].every((source) => this.isSourceGone(source))
    return losses.length > 0 && losses.every(isExplained)
  }

  /** Returns the parts of the losses that the removals explain. */
  select(losses: readonly Loss[]): Loss[] {
    return losses.flatMap(([key, sources]): Loss[] => {
      if (this.isGone(key)) return [[key, sources]]
      const gone = [...sources].filter((source) => this.isSourceGone(source))
      return gone.length > 0 ? [[key, gone]] : []
    })
  }

  private isSourceGone(qualified: BaselineSource): boolean {
    const source = toPlainSource(qualified)
    if (typeof source === 'string') return false
    if (source.kind === 'client') return this.isAddressGone(source.ip)
    return (source.kind === 'host' || source.kind === 'endpoint') && this.isGone(source)
  }

  private isGone(key: DestinationKey): boolean {
    if (!this.goneKeys.has(key)) this.goneKeys.set(key, this.evaluateKey(key))
    return this.goneKeys.get(key)!
  }

  private evaluateKey(key: DestinationKey): boolean {
    const { expectations } = Baseline.of(this.snapshot.baseline)
    const { origins = [], address, attachment } = expectations.get(key) ?? {}
    switch (key.kind) {
      case 'route':
        return this.isPrefixGone(key.vrf, key.prefix, origins)
      case 'outside':
        return this.isPrefixGone('default', key.prefix, origins)
      case 'announcement':
        return this.isPrefixGone('default', key.subnet, [key.hostname])
      case 'router':
        return this.isAddressGone(key.ip) || this.isPrefixGone('default', toSubnet(key.ip), origins)
      case 'host':
        // One that has moved to another subnet fails only for the lack of a gateway, which is a mistake.
        return address !== undefined && this.isAddressGone(address) && !this.hasOtherSubnet(key)
      case 'endpoint': {
        const gateways = attachment?.gateways.map(({ hostname }) => hostname) ?? []
        return attachment?.subnet !== undefined && this.isPrefixGone(key.vrf, attachment.subnet, gateways)
      }
      case 'address':
      case 'service':
        return this.isAddressGone(key.ip)
      case 'flow':
        return this.isAddressGone(key.ip) || this.isGone(toAgentlessKey(key.vrf, key.ip))
      default:
        return false
    }
  }

  private hasOtherSubnet({ hostname, interface: port, subnet }: DestinationKey<'host'>): boolean {
    const subnets = listInterfaceSubnets(this.snapshot, hostname, port)
    return subnets.some((other) => getIpVersion(other) === getIpVersion(subnet))
  }

  /** An address that has moved to another node is still expected to work. */
  private isAddressGone(ip: string): boolean {
    const owners = this.addresses.filter(({ address }) => toBareAddress({ address }) === ip)
    return (
      owners.length > 0 &&
      owners.every(({ hostname }) => this.snapshot.rows(addressTable, hostname) !== undefined) &&
      findPaths(this.snapshot).network.findPortsByIp(ip).length === 0
    )
  }

  /** A connected route also goes when its interface fails, so the origins must have no address in it. */
  private isPrefixGone(vrf: string, prefix: string, origins: readonly string[]): boolean {
    const what = nameRow(routeTable, { vrf, prefix })
    const isDeclared = (hostname: string) =>
      this.routePatterns.some((pattern) => pattern.matches({ kind: pattern.kind, hostname, what })) ||
      this.addresses.some((one) => one.hostname === hostname && toSubnet(one.address) === prefix)
    const lacksPrefix = (hostname: string) => {
      const { network } = findPaths(this.snapshot)
      const addresses = this.snapshot.rows(addressTable, hostname)
      const routes = network.getRoutes(hostname)
      if (!addresses || !routes || network.findRoutingBlocker('', hostname)) return false
      const hasAddress = addresses.some(({ row }) => toSubnet(String(row.address)) === prefix)
      return !hasAddress && !findExactRoute(routes, vrf, network.routes.registry.register(prefix)!)
    }
    const areAllKnown = origins.length > 0 && origins.length <= MAX_ORIGINS
    return areAllKnown && origins.every(isDeclared) && origins.every(lacksPrefix)
  }
}

/** Returns `10.1.30.0/24` for `10.1.30.1/24`, and a host prefix for a bare address. */
function toSubnet(address: string): string {
  const prefix = parsePrefix(address)
  return prefix ? `${formatIp({ ...prefix, bits: toNetworkAddress(prefix) })}/${prefix.length}` : address
}
