/** Indexes the table `kube-service` by name. Nearly all nodes have the same version of a service. */

import { parseEndpoint } from '../../../base/text/net/endpoint.ts'
import { isKubeServiceName } from '../../../base/text/net/hostname.ts'
import { parsePrefix } from '../../../base/text/net/ip.ts'
import { type Row, type StoredRow, toListItems } from '../../../tables/core/table.ts'
import { kubeServiceTable } from '../../../tables/l3/kube-service.ts'
import { SourceSet } from '../../graph/source-set.ts'
import { type HostTable, NO_PAGES, toStoredRows } from '../../state/host-tables.ts'
import type { NetworkState } from '../../state/network-state.ts'
import { PatchedRows } from '../../state/patched-rows.ts'

export interface ServiceAddress {
  readonly ip: string
  readonly protocol: 'tcp' | 'udp'
  readonly port: number
  /** False for a cluster IP. */
  readonly isExternal: boolean
}

/** What some nodes agree on about a service's port. Nodes are positions in `ServiceVersions.hostnames`. */
export interface ServiceVersion {
  /** Without node ports. */
  readonly addresses: readonly ServiceAddress[]
  /** Equal for versions that differ only in their endpoints. */
  readonly addressText: string
  /** The IP addresses of the endpoints, sorted. */
  readonly endpoints: readonly string[]
  /** True also if its chains have been flushed, so that the rules name none. */
  readonly hasEndpoints: boolean
  /** True if each node knows only its own endpoints. */
  readonly isNodeLocal: boolean
  readonly holders: SourceSet
  /** The holders that serve an address with endpoints of their own. */
  readonly localHolders: SourceSet
  /** When the first of them reported it, in epoch milliseconds. */
  since: number
}

interface IndexedNode {
  readonly position: number
  pages: HostTable
  /** In epoch milliseconds. */
  newestRowTime: number
}

/** A change costs what it changes, although 100 nodes with 5,000 services have half a million rows. */
export class ServiceVersions {
  /** By name, and then by the text of their content. */
  readonly byName = new Map<string, Map<string, ServiceVersion>>()
  readonly nodes = new Map<string, IndexedNode>()
  /** By position. That of a node without services is free. */
  readonly hostnames: (string | undefined)[] = []

  /** Returns false if the rows are the same. Silent nodes keep their last ones. */
  update(snapshot: NetworkState): boolean {
    let isChanged = false
    const held = snapshot.identifyHeldTable(kubeServiceTable)
    for (const hostname of new Set([...this.nodes.keys(), ...held.keys()])) {
      const pages = held.get(hostname) ?? NO_PAGES
      const node = this.nodes.get(hostname) ?? this.addNode(hostname)
      isChanged ||= pages !== node.pages
      if (pages !== node.pages) this.updateNode(node, pages)
      if (held.has(hostname)) continue
      this.nodes.delete(hostname)
      this.hostnames[node.position] = undefined
    }
    return isChanged
  }

  private addNode(hostname: string): IndexedNode {
    const free = this.hostnames.indexOf(undefined)
    const node = { position: free < 0 ? this.hostnames.length : free, pages: NO_PAGES, newestRowTime: 0 }
    this.hostnames[node.position] = hostname
    this.nodes.set(hostname, node)
    return node
  }

  private updateNode(node: IndexedNode, pages: HostTable): void {
    const changed = listChangedNames(node.pages, pages)
    const current = pages === 'oversized' ? [] : pages
    const rows = changed
      ? [...changed].flatMap((name) => current.flatMap((page) => page.findRows('name', name)))
      : toStoredRows(current)
    if (!changed) node.newestRowTime = 0
    for (const name of changed ?? this.byName.keys()) this.remove(name, node)
    for (const [name, own] of Map.groupBy(rows, ({ row }) => String(row.name))) this.add(name, node, own)
    node.pages = pages
  }

  private remove(name: string, { position }: IndexedNode): void {
    const versions = this.byName.get(name)
    const node = new SourceSet().add(position)
    for (const [text, { holders, localHolders }] of versions ?? []) {
      localHolders.removeAll(node)
      if (holders.removeAll(node).isEmpty) versions!.delete(text)
    }
    if (versions?.size === 0) this.byName.delete(name)
  }

  private add(name: string, node: IndexedNode, stored: readonly StoredRow[]): void {
    if (!this.byName.has(name) && !isKubeServiceName(name)) return
    const rows = stored.map(({ row }) => row)
    const time = Math.max(...stored.map(({ serverTime }) => serverTime))
    const versions = this.byName.get(name) ?? new Map<string, ServiceVersion>()
    const text = `${formatAddresses(rows)}\t${hasEndpoints(rows)}\t${listEndpoints(rows)}`
    const version = versions.get(text) ?? createVersion(rows)
    this.byName.set(name, versions.set(text, version))
    version.holders.add(node.position)
    if (rows.some((row) => toListItems(row.localEndpoints).length > 0))
      version.localHolders.add(node.position)
    version.since = Math.min(version.since, time)
    node.newestRowTime = Math.max(node.newestRowTime, time)
  }
}

/** Returns undefined unless the second rows are the first with further changes on top. */
function listChangedNames(before: HostTable, after: HostTable): Set<string> | undefined {
  if (before === 'oversized' || after === 'oversized') return undefined
  const older = PatchedRows.find(before)
  const newer = PatchedRows.find(after)
  if (!newer || newer.base !== (older?.base ?? before)) return undefined
  const isChanged = (key: string) =>
    older?.patch.has(key) !== newer.patch.has(key) || older.patch.get(key) !== newer.patch.get(key)
  const keys = [...newer.patch.keys(), ...(older?.patch.keys() ?? [])].filter(isChanged)
  return new Set(keys.map((key) => key.split(' ')[0]!))
}

const listSorted = (items: readonly string[]): string[] => [...new Set(items)].sort()

/** The type is left out, because the two modes of kube-proxy do not agree on it. */
const formatAddresses = (rows: readonly Row[]): string =>
  listSorted(rows.map(({ address, protocol, port }) => `${address} ${protocol} ${port}`)).join()

const listEndpoints = (rows: readonly Row[]): string[] =>
  listSorted(rows.flatMap(({ endpoints }) => toListItems(endpoints)))

const hasEndpoints = (rows: readonly Row[]): boolean => rows.some(({ trafficPolicy }) => trafficPolicy)

function createVersion(rows: readonly Row[]): ServiceVersion {
  return {
    addresses: rows.flatMap(toAddress),
    addressText: formatAddresses(rows),
    endpoints: listSorted(listEndpoints(rows).flatMap((text) => toEndpointIp(text))),
    hasEndpoints: hasEndpoints(rows),
    isNodeLocal: rows.some(({ type, trafficPolicy }) => type === 'cluster-ip' && trafficPolicy === 'local'),
    holders: new SourceSet(),
    localHolders: new SourceSet(),
    since: Infinity,
  }
}

const isIp = (text: unknown): text is string =>
  typeof text === 'string' && !text.includes('/') && parsePrefix(text) !== undefined

function toEndpointIp(text: string): string | [] {
  const host = parseEndpoint(text)?.host
  return isIp(host) ? host : []
}

function toAddress({ type, address: ip, protocol, port }: Row): ServiceAddress | [] {
  const isPort = typeof port === 'number' && Number.isInteger(port) && port > 0 && port <= 65_535
  return isIp(ip) && isPort && (protocol === 'tcp' || protocol === 'udp')
    ? { ip, protocol, port, isExternal: type !== 'cluster-ip' }
    : []
}
