import {
  containsSubnet,
  formatIp,
  type IpPrefix,
  isLinkLocal,
  parsePrefix,
} from '../../../base/text/net/ip.ts'
import type { ParsedChange } from '../../../history/read/parsed-change.ts'
import type { PortName } from '../../../protocol/alerts/diagnosis.ts'
import { formatRowKey, type Row } from '../../../tables/core/table.ts'
import { getTableTitle } from '../../../tables/index.ts'
import { formatPort } from './failed-ports.ts'
import { classifyLayer, isAging, LAYERS, type Layer } from './layers.ts'
import { listChangedFields } from './row-timeline.ts'

/** What is known about the start of a failure. */
export interface ChainStart {
  /** The changes whose undoing repairs it in the model. */
  readonly triggers: readonly ParsedChange[]
  /** The interface or session that failed; see `formatPort`. */
  readonly port?: string
  /** Set if packets are lost although the model delivers them. */
  readonly isUnmodeled?: boolean
}

/** The nodes in which packets may be lost and, if they are lost on a cable, its two ports. */
export interface Suspects {
  readonly hostnames: readonly string[]
  readonly ports?: readonly PortName[]
}

/** These lines of FRR's configuration affect no route. */
const INERT_LINE = /^(description|log|debug|banner|(enable )?password|neighbor \S+ description)\b/
/** These affect only the prefix that they name. */
const PREFIX_LINE = /^(network|aggregate-address|ip(v6)? (route|address)) [\da-f]*[.:]/
const FILTER_TABLES: readonly string[] = ['filter', 'ruleset', 'forwarding']
const CABLE_TABLES: readonly string[] = ['link', 'port']
const PROTOCOL_TABLES = ['bgp', 'ospf', 'isis', 'rip', 'bfd', 'evpn', 'vxlan', 'clag', 'vrrp']
const PORT_FIELDS = ['interface', 'peerName', 'master', 'parent', 'members', 'egressPort', 'nexthops']
const PREFIX_FIELDS = ['prefix', 'address', 'ipAddress', 'peerName', 'nexthops']

const listRows = ({ before, after }: ParsedChange): Row[] =>
  [before?.row, after?.row].filter((row) => row !== undefined)

const identifyRow = (change: ParsedChange): string =>
  `${change.hostname}\t${change.table.name}\t${formatRowKey(change.table, listRows(change)[0]!)}`

const listWords = (change: ParsedChange, fields: readonly string[]): string[] =>
  listRows(change)
    .flatMap((row) =>
      (change.table.name === 'config' ? ['section', 'line'] : fields).flatMap((field) => row[field] ?? []),
    )
    .flatMap((value) => String(value).split(/:? /))

const listPorts = (change: ParsedChange): string[] =>
  listWords(change, PORT_FIELDS).map((name) => formatPort(change.hostname, name))

const listPrefixes = (change: ParsedChange, fields: readonly string[]): IpPrefix[] =>
  listWords(change, fields).flatMap((word) => (isLinkLocal(word) ? [] : (parsePrefix(word) ?? [])))

const identifyPrefix = (prefix: IpPrefix): string => `${formatIp(prefix)}/${prefix.length}`

/** Returns the layer of the field that is furthest upstream. */
function findLayer(change: ParsedChange): Layer {
  const layers = listChangedFields(change).map((field) => classifyLayer(change, field))
  return LAYERS.find((layer) => layers.includes(layer)) ?? 'host'
}

/** Frames that one port has sent and the other has not received never met a filter or a route. */
export function isAtSuspects(change: ParsedChange, { hostnames, ports }: Suspects): boolean {
  if (!ports) return hostnames.includes(change.hostname)
  const changed = CABLE_TABLES.includes(change.table.name) ? listPorts(change) : []
  return ports.some((port) => changed.includes(formatPort(port.hostname, port.interface)))
}

/** True for an edit or a stopped service, which no other change explains. */
export const isRootLayer = (layer: Layer): boolean => LAYERS.indexOf(layer) <= LAYERS.indexOf('service')

/**
 * The changes that can have caused some failures: their triggers, and whatever leads to one of those. The
 * model has no routing protocols, so leading is decided by the objects that two changes share.
 */
export class CausalChain {
  private readonly cables: ReadonlyMap<string, string>
  private readonly triggers = new Set<string>()
  private readonly ports = new Set<string>()
  private readonly prefixes = new Map<string, IpPrefix>()
  /** As `<hostname> <address>`. */
  private readonly neighbors = new Set<string>()
  /** The nodes with a changed filter, which a line of configuration describes better. */
  private readonly filtering = new Set<string>()
  /** True if a routing protocol has taken part. */
  private isRouted = false
  /** True if something has stopped getting answers, as it would after any obstacle on its path. */
  private isUnanswered = false

  /** @param candidates the changes around the starts, without repairs */
  constructor(
    starts: readonly ChainStart[],
    candidates: readonly ParsedChange[],
    cables: ReadonlyMap<string, string>,
  ) {
    this.cables = cables
    for (const { port, isUnmodeled = false } of starts) {
      if (port !== undefined) this.addPort(port)
      this.isUnanswered ||= isUnmodeled
    }
    for (const triggers of new Set(starts.map((start) => start.triggers))) {
      // What the kernel changes along with an edit needs no other explanation.
      const edits = triggers.filter((change) => isRootLayer(findLayer(change)))
      for (const change of triggers) this.triggers.add(identifyRow(change))
      for (const change of edits.length > 0 ? edits : triggers) this.extend(change)
    }
    const byLayer = Map.groupBy(candidates, findLayer)
    // A bridge or a bond follows its ports, so the links take two rounds.
    for (const layer of ['route', 'session', 'link', 'link'] as const)
      for (const change of byLayer.get(layer) ?? []) if (this.includes(change)) this.extend(change)
  }

  isTrigger(change: ParsedChange): boolean {
    return this.triggers.has(identifyRow(change))
  }

  includes(change: ParsedChange): boolean {
    if (this.isTrigger(change) || (this.isUnanswered && isObstacle(change))) return true
    const { table, hostname } = change
    const layer = findLayer(change)
    if (table.name === 'config') return this.includesLine(change)
    if (layer === 'service' || layer === 'session') return this.isRouted
    if (
      layer === 'configuration' &&
      listWords(change, ['nexthops']).some((hop) => this.neighbors.has(`${hostname} ${hop}`))
    )
      return true
    if (['route', 'neighbor'].includes(getTableTitle(table.name))) return this.sharesPrefix(change)
    if (table.name === 'address')
      return this.sharesPrefix(change) || (!change.after && this.sharesPort(change))
    if (FILTER_TABLES.includes(table.name) && this.filtering.has(hostname)) return true
    return this.sharesPort(change) || (this.isRouted && isProtocolTable(table.name))
  }

  private includesLine(change: ParsedChange): boolean {
    const { source, line } = listRows(change)[0]!
    if (source !== 'frr')
      return this.isUnanswered || this.filtering.has(change.hostname) || this.sharesPort(change)
    if (INERT_LINE.test(String(line))) return false
    if (this.sharesPrefix(change) || this.sharesPort(change)) return true
    return this.isRouted && !(change.after && PREFIX_LINE.test(String(line)))
  }

  private extend(change: ParsedChange): void {
    const { table, hostname } = change
    const layer = findLayer(change)
    for (const port of listPorts(change)) this.addPort(port)
    for (const prefix of listPrefixes(change, PREFIX_FIELDS))
      this.prefixes.set(identifyPrefix(prefix), prefix)
    if (layer === 'neighbor') this.neighbors.add(`${hostname} ${listRows(change)[0]!.ipAddress}`)
    if (FILTER_TABLES.includes(table.name)) this.filtering.add(hostname)
    // A routing daemon installs the static routes of its configuration, and EVPN the remote entries.
    const isInstalled = listRows(change).some(
      ({ remote, protocol }) => remote === true || protocol === 'static',
    )
    const isRemoteEntry = layer === 'neighbor' && isInstalled
    this.isRouted ||= isProtocolTable(table.name) || layer === 'route' || isInstalled
    this.isUnanswered ||= ['session', 'neighbor', 'probe'].includes(layer) && !isRemoteEntry
  }

  private addPort(port: string): void {
    this.ports.add(port).add(this.cables.get(port) ?? port)
  }

  private sharesPort(change: ParsedChange): boolean {
    return listPorts(change).some((port) => this.ports.has(port))
  }

  /** A default route covers everything, and so says nothing about another prefix. */
  private sharesPrefix(change: ParsedChange): boolean {
    const covers = (outer: IpPrefix, inner: IpPrefix) => outer.length > 0 && containsSubnet(outer, inner)
    return listPrefixes(change, ['prefix', 'address', 'ipAddress']).some(
      (own) =>
        this.prefixes.has(identifyPrefix(own)) ||
        this.prefixes.values().some((other) => covers(own, other) || covers(other, own)),
    )
  }
}

const isProtocolTable = (name: string): boolean => PROTOCOL_TABLES.includes(getTableTitle(name))

/** True for a change that can stop packets. A new address, interface or ordinary route adds a way. */
function isObstacle(change: ParsedChange): boolean {
  const { table, before, after } = change
  const layer = findLayer(change)
  if (table.name === 'config' || ['route', 'host', 'probe'].includes(layer) || isAging(change)) return false
  if (before) return true
  return table.name === 'route'
    ? after!.row.type !== 'unicast'
    : ['filter', 'rule', 'ruleset', 'neighbor-state'].includes(table.name)
}
