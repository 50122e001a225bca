/**
 * The destinations and sources of the baseline. Equal values are the same object, so they serve as keys of
 * maps and members of sets. `name` and `text` are for storage, digests and display: logic reads the fields.
 */

import { parsePrefix } from '../../base/text/net/ip.ts'
import type { PortRef } from '../cabling/ports.ts'

type DestinationFields =
  /** A loopback or VTEP address. A source is a node's main loopback, or its VTEP. */
  | { readonly kind: 'router'; readonly ip: string }
  /** Its address is left out, because a lease may change it. A source is another host. */
  | { readonly kind: 'host'; readonly hostname: string; readonly interface: string; readonly subnet: string }
  /** A further address of a host. Its sources are those of an `endpoint`. */
  | { readonly kind: 'address'; readonly vrf: string; readonly ip: string }
  /** A source is a node that has a route for it, or that node's path. */
  | { readonly kind: 'route'; readonly vrf: string; readonly prefix: string }
  /** A source is a node on which a discard route for it is normal. */
  | { readonly kind: 'discard'; readonly vrf: string; readonly prefix: string }
  /** The source is the node itself. */
  | {
      readonly kind: 'adjacency'
      readonly protocol: string
      readonly hostname: string
      readonly interface: string
      readonly id: string
    }
  /** The size of a node's Internet table. The source is the node itself. */
  | { readonly kind: 'table'; readonly hostname: string; readonly vrf: string; readonly version: 4 | 6 }
  /** A host without an agent. Its sources are those of a `router` and of a `host`, and other such hosts. */
  | { readonly kind: 'endpoint'; readonly vrf: string; readonly ip: string }
  /** A prefix behind a router without an agent, with the sources of an `endpoint`. */
  | { readonly kind: 'outside'; readonly prefix: string }
  /** A next hop without an agent. The source is the node itself. */
  | { readonly kind: 'gateway'; readonly hostname: string; readonly interface: string; readonly ip: string }
  /** A subnet that only routers without an agent learn. The source is the node itself. */
  | {
      readonly kind: 'announcement'
      readonly hostname: string
      readonly interface: string
      readonly subnet: string
    }
  /** The packets that a port carries to and from devices without an agent. The source is the node itself. */
  | { readonly kind: 'mtu'; readonly hostname: string; readonly interface: string; readonly bytes: number }
  /** A narrow port that segments fit, on a path across a router without an agent. The source is its node. */
  | { readonly kind: 'clamp'; readonly hostname: string; readonly interface: string }
  /** A TCP port in steady use. A source is a `client` in that VRF. */
  | { readonly kind: 'flow'; readonly vrf: string; readonly ip: string; readonly port: number }
  /** A TCP port that clients from outside use. The source is the node itself. */
  | { readonly kind: 'service'; readonly vrf: string; readonly ip: string; readonly port: number }
  /** An address of a Kubernetes service. A source is a node outside its cluster. */
  | {
      readonly kind: 'kube'
      readonly vrf: string
      readonly ip: string
      readonly protocol: 'tcp' | 'udp'
      readonly port: number
      readonly service: string
    }
  /** A port, and an address of a host without an agent that it leads to. The source is the node itself. */
  | ({ readonly kind: 'port'; readonly mac: string; readonly vrf: string; readonly ip: string } & PortRef)
  /** A port without carrier whose hosts have moved to other ports. The source is the node itself. */
  | ({ readonly kind: 'vacant' } & PortRef)
  /** A host that may come and go on a port, as an operator has accepted. The source is the node itself. */
  | ({ readonly kind: 'transient'; readonly mac: string } & PortRef)
  /** A source is a node whose paths to it share nothing. */
  | { readonly kind: 'redundancy'; readonly target: string }

type RoleFields =
  | { readonly kind: 'vtep' | 'path'; readonly hostname: string }
  | { readonly kind: 'client'; readonly hostname: string; readonly ip: string }
/** A source whose path crosses a router without an agent, or whose address NAT replaces. */
type QualifiedFields = { readonly kind: 'gap' | 'nat'; readonly source: PlainSource }
type Fields = DestinationFields | RoleFields | QualifiedFields
type Named<T> = T & { readonly name: string; readonly text: string }

export type DestinationKind = DestinationFields['kind']
export type DestinationKey<K extends DestinationKind = DestinationKind> = Named<
  Extract<DestinationFields, { kind: K }>
>
/** A hostname stands for the node itself, so a set of hostnames is a set of sources. */
export type PlainSource = string | Named<RoleFields> | DestinationKey<'host' | 'endpoint'>
export type BaselineSource = PlainSource | Named<QualifiedFields>

const interned = new Map<string, WeakRef<object>>()
const collected = new FinalizationRegistry<string>((text) => {
  if (!interned.get(text)?.deref()) interned.delete(text)
})

function intern<T extends Fields>(fields: T): Named<T> {
  const name = formatName(fields)
  const text = `${fields.kind} ${name}`
  const known = interned.get(text)?.deref()
  if (known) return known as Named<T>
  const value = { ...fields, name, text }
  interned.set(text, new WeakRef(value))
  collected.register(value, text)
  return value
}

function formatName(fields: Fields): string {
  switch (fields.kind) {
    case 'router':
      return fields.ip
    case 'host':
    case 'announcement':
      return `${fields.hostname} ${fields.interface} ${fields.subnet}`
    case 'route':
    case 'discard':
      return `${fields.vrf} ${fields.prefix}`
    case 'adjacency':
      return `${fields.protocol} ${fields.hostname} ${fields.interface} ${fields.id}`
    case 'table':
      return `${fields.hostname} ${fields.vrf} ${fields.version}`
    case 'redundancy':
      return fields.target
    case 'address':
    case 'endpoint':
      return `${fields.vrf} ${fields.ip}`
    case 'outside':
      return fields.prefix
    case 'gateway':
      return `${fields.hostname} ${fields.interface} ${fields.ip}`
    case 'mtu':
      return `${fields.hostname} ${fields.interface} ${fields.bytes}`
    case 'clamp':
    case 'vacant':
      return `${fields.hostname} ${fields.interface}`
    case 'transient':
      return `${fields.hostname} ${fields.interface} ${fields.mac}`
    case 'port':
      return `${fields.hostname} ${fields.interface} ${fields.mac} ${fields.vrf} ${fields.ip}`
    case 'flow':
    case 'service':
      return `${fields.vrf} ${fields.ip} ${fields.port}`
    case 'kube':
      return `${fields.vrf} ${fields.ip} ${fields.protocol} ${fields.port} ${fields.service}`
    case 'client':
      return `${fields.hostname} ${fields.ip}`
    case 'gap':
    case 'nat':
      return formatSource(fields.source)
    default:
      return `${fields.hostname} ${fields.kind}`
  }
}

export const toRouterKey = (ip: string): DestinationKey<'router'> => intern({ kind: 'router', ip })

export const toHostKey = (hostname: string, port: string, subnet: string): DestinationKey<'host'> =>
  intern({ kind: 'host', hostname, interface: port, subnet })

export const toAddressKey = (vrf: string, ip: string): DestinationKey<'address'> =>
  intern({ kind: 'address', vrf, ip })

export const toRouteKey = (vrf: string, prefix: string): DestinationKey<'route'> =>
  intern({ kind: 'route', vrf, prefix })

export const toDiscardKey = (vrf: string, prefix: string): DestinationKey<'discard'> =>
  intern({ kind: 'discard', vrf, prefix })

export const toAdjacencyKey = (
  protocol: string,
  hostname: string,
  port: string,
  id: string,
): DestinationKey<'adjacency'> => intern({ kind: 'adjacency', protocol, hostname, interface: port, id })

export const toTableKey = (hostname: string, vrf: string, version: 4 | 6): DestinationKey<'table'> =>
  intern({ kind: 'table', hostname, vrf, version })

export const toRedundancyKey = (target: string): DestinationKey<'redundancy'> =>
  intern({ kind: 'redundancy', target })

export const toAgentlessKey = (vrf: string, ip: string): DestinationKey<'endpoint'> =>
  intern({ kind: 'endpoint', vrf, ip })

export const toOutsideKey = (prefix: string): DestinationKey<'outside'> => intern({ kind: 'outside', prefix })

export const toGatewayKey = (hostname: string, port: string, ip: string): DestinationKey<'gateway'> =>
  intern({ kind: 'gateway', hostname, interface: port, ip })

export const toAnnouncementKey = (
  hostname: string,
  port: string,
  subnet: string,
): DestinationKey<'announcement'> => intern({ kind: 'announcement', hostname, interface: port, subnet })

export const toMtuKey = (hostname: string, port: string, bytes: number): DestinationKey<'mtu'> =>
  intern({ kind: 'mtu', hostname, interface: port, bytes })

export const toClampKey = (hostname: string, port: string): DestinationKey<'clamp'> =>
  intern({ kind: 'clamp', hostname, interface: port })

/** It divides the stored key of a `port`, whose interface and VRF may both contain spaces. */
export const isMacText = (text: string): boolean => /^[\da-f]{2}(:[\da-f]{2}){5,}$/i.test(text)

export const toPortKey = (
  fields: Omit<DestinationKey<'port'>, 'kind' | 'name' | 'text'>,
): DestinationKey<'port'> => intern({ kind: 'port', ...fields })

export const toVacantKey = (port: PortRef): DestinationKey<'vacant'> =>
  intern({ kind: 'vacant', hostname: port.hostname, interface: port.interface })

export const toTransientKey = (host: PortRef & { readonly mac: string }): DestinationKey<'transient'> =>
  intern({ kind: 'transient', hostname: host.hostname, interface: host.interface, mac: host.mac })

/** True for what an acceptance adds to the baseline. It removes everything else. */
export const isExemption = ({ kind }: DestinationKey): boolean => kind === 'discard' || kind === 'transient'

export type FlowKey = DestinationKey<'flow' | 'service'>

export const toFlowKey = (kind: FlowKey['kind'], vrf: string, ip: string, port: number): FlowKey =>
  intern({ kind, vrf, ip, port })

export type KubeKey = DestinationKey<'kube'>

export const toKubeKey = (fields: Omit<KubeKey, 'kind' | 'name' | 'text'>): KubeKey =>
  intern({ kind: 'kube', ...fields })

export const toClientSource = (hostname: string, ip: string): PlainSource =>
  intern({ kind: 'client', hostname, ip })

export const qualifySource = (kind: QualifiedFields['kind'], source: PlainSource): BaselineSource =>
  intern({ kind, source })

export const toPlainSource = (source: BaselineSource): PlainSource =>
  typeof source !== 'string' && 'source' in source ? source.source : source

export const toVtepSource = (hostname: string): PlainSource => intern({ kind: 'vtep', hostname })

/** Stands for a router whose route for a prefix also leads somewhere. */
export const toPathSource = (hostname: string): BaselineSource => intern({ kind: 'path', hostname })

/** Returns the hostname of a source, or the address of one without an agent. */
export function getSourceHost(qualified: BaselineSource): string {
  const source = toPlainSource(qualified)
  return typeof source === 'string' ? source : source.kind === 'endpoint' ? source.ip : source.hostname
}

/** Begins the stored text of a source that is not a node. No hostname does. */
const KIND_MARK = '~'

export function formatSource(source: BaselineSource): string {
  if (typeof source === 'string') return source
  return 'hostname' in source && source.kind !== 'client' ? source.name : KIND_MARK + source.text
}

/** Returns a key or a source as it is once a node has another name. */
export function renameHost<T extends DestinationKey | BaselineSource>(value: T, from: string, to: string): T {
  const old: DestinationKey | BaselineSource = value
  if (typeof old === 'string') return old === from ? (to as T) : value
  if ('source' in old) return qualifySource(old.kind, renameHost(old.source, from, to)) as T
  return 'hostname' in old && old.hostname === from ? (intern({ ...old, hostname: to }) as T) : value
}

/** Reads a stored key; undefined if it is malformed. A polled device's interface may contain spaces. */
export function parseStoredKey(text: string): DestinationKey | undefined {
  const [kind, ...words] = text.split(' ')
  const [first = '', second = ''] = words
  const last = words.at(-1) ?? ''
  const joinFrom = (start: number) => words.slice(start, -1).join(' ')
  if (kind === 'router' && words.length === 1) return toRouterKey(last)
  if (kind === 'host' && words.length > 2) return toHostKey(first, joinFrom(1), last)
  if (kind === 'address' && words.length > 1) return toAddressKey(joinFrom(0), last)
  if (kind === 'route' && words.length > 1) return toRouteKey(joinFrom(0), last)
  if (kind === 'discard' && words.length > 1) return toDiscardKey(joinFrom(0), last)
  if (kind === 'adjacency' && words.length > 3) return toAdjacencyKey(first, second, joinFrom(2), last)
  if (kind === 'endpoint' && words.length > 1) return toAgentlessKey(joinFrom(0), last)
  if (kind === 'outside' && words.length === 1) return toOutsideKey(last)
  if (kind === 'gateway' && words.length > 2) return toGatewayKey(first, joinFrom(1), last)
  if (kind === 'announcement' && words.length > 2) return toAnnouncementKey(first, joinFrom(1), last)
  if (kind === 'mtu' && words.length > 2 && Number(last) > 0)
    return toMtuKey(first, joinFrom(1), Number(last))
  if (kind === 'clamp' && words.length > 1) return toClampKey(first, words.slice(1).join(' '))
  if (kind === 'vacant' && words.length > 1)
    return toVacantKey({ hostname: first, interface: words.slice(1).join(' ') })
  if (kind === 'transient' && words.length > 2)
    return toTransientKey({ hostname: first, interface: joinFrom(1), mac: last })
  if (kind === 'port') return parsePortKey(words)
  if ((kind === 'flow' || kind === 'service') && words.length === 3 && parsePrefix(second))
    return toFlowKey(kind, first, second, Number(last))
  const [, , protocol, port] = words
  if (
    kind === 'kube' &&
    words.length === 5 &&
    parsePrefix(second) &&
    (protocol === 'tcp' || protocol === 'udp')
  )
    return toKubeKey({ vrf: first, ip: second, protocol, port: Number(port), service: last })
  if (kind === 'table' && (last === '4' || last === '6'))
    return toTableKey(first, joinFrom(1), last === '4' ? 4 : 6)
  return kind === 'redundancy' ? toRedundancyKey(words.join(' ')) : undefined
}

function parsePortKey(words: readonly string[]): DestinationKey<'port'> | undefined {
  const at = words.slice(0, -2).findLastIndex(isMacText)
  if (at < 2) return undefined
  const port = { hostname: words[0]!, interface: words.slice(1, at).join(' ') }
  return toPortKey({ ...port, mac: words[at]!, vrf: words.slice(at + 1, -1).join(' '), ip: words.at(-1)! })
}

/** Reads a stored source; undefined if it is malformed. */
export function parseStoredSource(text: string): BaselineSource | undefined {
  const [hostname = '', ...words] = text.split(' ')
  const [kind] = words
  if (kind === undefined) return hostname
  if (hostname === `${KIND_MARK}endpoint`) return parseStoredKey(text.slice(1)) as PlainSource | undefined
  if (hostname === `${KIND_MARK}client`) return words[1] ? toClientSource(kind, words[1]) : undefined
  const qualifier = (['gap', 'nat'] as const).find((one) => hostname === KIND_MARK + one)
  const inner = qualifier && parseStoredSource(words.join(' '))
  if (qualifier) return inner === undefined ? undefined : qualifySource(qualifier, toPlainSource(inner))
  if (words.length > 1) return toHostKey(hostname, words.slice(0, -1).join(' '), words.at(-1)!)
  return kind === 'vtep' || kind === 'path' ? intern({ kind, hostname }) : undefined
}
