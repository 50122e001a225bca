/** Finds the open alerts that explain a node, a port, a link, an address, a path or a flow. */

import { clearHostBits, parseTypedIp } from '../../src/base/text/net/typed-address.ts'
import { addUnlistedVictims } from '../../src/protocol/alerts/alert-losses.ts'
import {
  type ApiAlert,
  type ApiCondition,
  type ApiLoss,
  isAboutNode,
  isOpen,
} from '../../src/protocol/alerts/api-alerts.ts'
import { isInternet, type PortName, UNNAMED_FLOWS } from '../../src/protocol/alerts/diagnosis.ts'

/** An end of a path, by all that is known about it. */
export interface PathEnd {
  /** The nodes that have the address. None for a host without an agent. */
  readonly hostnames: readonly string[]
  readonly address?: string | undefined
  /** Set if a route other than the default leads to it, so that it is not on the Internet. */
  readonly isInside?: boolean
}

export interface PathSubject {
  readonly kind: 'path'
  readonly from: PathEnd
  readonly to: PathEnd
  /** What the forwarding tables do with the packets. */
  readonly verdict: 'delivered' | 'dropped' | 'unknown'
  readonly protocol?: string | undefined
  /** Set if the packets have a given size. */
  readonly isSized?: boolean
  /** The nodes, and their ports, that the reasons for a drop or an unknown verdict name. */
  readonly stops?: readonly { readonly hostname: string; readonly interface?: string | undefined }[]
}

interface BgpSubject {
  readonly kind: 'bgp'
  readonly hostname: string
  /** An address, or the interface of an unnumbered session. */
  readonly peerName: string
  readonly vrf: string
}

export type AlertSubject =
  | { readonly kind: 'node'; readonly hostname: string }
  | ({ readonly kind: 'port' } & PortName)
  | BgpSubject
  | { readonly kind: 'link'; readonly ends: readonly PortName[] }
  | ({ readonly kind: 'address' } & PathEnd)
  | { readonly kind: 'flow'; readonly name: string; readonly path?: PathSubject | undefined }
  | PathSubject

/** Returns the open alerts that explain any of the subjects, in the given order, which is worst first. */
export const findExplainingAlerts = (
  alerts: readonly ApiAlert[],
  ...subjects: readonly AlertSubject[]
): ApiAlert[] => alerts.filter((alert) => isOpen(alert) && subjects.some((one) => explains(alert, one)))

function explains(alert: ApiAlert, subject: AlertSubject): boolean {
  switch (subject.kind) {
    case 'node':
      return findNodeRole(alert, subject.hostname) !== undefined
    case 'port':
      return explainsPort(alert, subject)
    case 'bgp':
      return explainsSession(alert, subject)
    case 'link':
      return subject.ends.some((end) => explainsPort(alert, end))
    case 'address':
      return explainsAddress(alert, subject)
    case 'path':
      return explainsPath(alert, subject)
    case 'flow':
      return explainsFlow(alert, subject.name, subject.path)
  }
}

/** Returns true if a node or an address among the subjects has lost all packets to or from some other. */
export function isCutOff(alerts: readonly ApiAlert[], subjects: readonly AlertSubject[]): boolean {
  const ends = subjects.flatMap((one): AlertSubject[] =>
    one.kind === 'node'
      ? [{ kind: 'address', hostnames: [one.hostname] }]
      : one.kind === 'address'
        ? [one]
        : [],
  )
  return findExplainingAlerts(alerts, ...ends).some(({ losses = [] }) =>
    losses.some(({ partial, protocol }) => !partial && protocol === null),
  )
}

/** A node is `involved` if one of its own objects has failed, such as its end of a link to the culprit. */
export type NodeRole = 'culprit' | 'victim' | 'involved'

/** A node at which packets for a victim are dropped has no role: it is healthy. */
export function findNodeRole(alert: ApiAlert, hostname: string): NodeRole | undefined {
  if (alert.culprit === hostname) return 'culprit'
  if (listVictims(alert).includes(hostname)) return 'victim'
  const isOwn = (condition: ApiCondition) => condition.hostname === hostname && condition.scope !== 'path'
  const isNamed = [alert.hostname, alert.cause?.hostname].includes(hostname)
  return isNamed || listActive(alert).some(isOwn) ? 'involved' : undefined
}

/** Lists all that an alert cuts off: nodes, and the addresses and prefixes of what has no agent. */
export const listVictims = ({
  affected = [],
  affectedCount = 0,
  losses = [],
}: ApiAlert): readonly string[] =>
  affectedCount <= affected.length ? affected : addUnlistedVictims(affected, losses)

const listActive = ({ conditions }: ApiAlert): ApiCondition[] =>
  conditions.filter((condition) => condition.clearedAt === null && isAboutNode(condition))

/** A dead node may have more links than an alert lists. A silent agent says nothing about its ports. */
function explainsPort(alert: ApiAlert, { hostname, interface: port }: PortName): boolean {
  return listActive(alert).some(
    ({ scope, name, ...place }) =>
      place.hostname === hostname &&
      (scope === 'node' ? name === 'interfaces' : scope !== 'path' && isOnPort(place.interface, port)),
  )
}

function explainsSession(alert: ApiAlert, { hostname, peerName, vrf }: BgpSubject): boolean {
  const isSession = ({ session, ...place }: ApiCondition) =>
    place.hostname === hostname && session?.neighbor === peerName && session.vrf === vrf
  return explainsPort(alert, { hostname, interface: peerName }) || listActive(alert).some(isSession)
}

const isOnPort = (name: string | null, port: string): boolean =>
  name === port || name?.replace(/\.\d+$/, '') === port

function explainsAddress(alert: ApiAlert, end: PathEnd): boolean {
  const isLostPrefix = (loss: ApiLoss) =>
    loss.prefix !== null && !isInternet(loss.prefix) && isDestination(loss, end)
  return isAmong(listVictims(alert), end) || (alert.losses ?? []).some(isLostPrefix)
}

function explainsFlow(alert: ApiAlert, name: string, path: PathSubject | undefined): boolean {
  const { flows = [], losses = [] } = alert
  if (flows.includes(name)) return true
  if (!path) return false
  // An alert names the flows whose ports it has lost, unless they are too many.
  const unnamed = flows.includes(UNNAMED_FLOWS) ? losses : losses.filter(({ protocol }) => !protocol)
  return unnamed.some((loss) => isLost(loss, path))
}

function explainsPath(alert: ApiAlert, path: PathSubject): boolean {
  const { stops = [], verdict } = path
  const active = listActive(alert)
  // A filter elsewhere, or for other ports, may stop the same protocol between the same nodes.
  const isStoppedThere = ({ protocol, measured }: ApiLoss) =>
    !protocol || measured || stops.some((stop) => active.some(({ hostname }) => hostname === stop.hostname))
  if (alert.losses?.some((loss) => isLost(loss, path) && isStoppedThere(loss))) return true
  // No alert lists a pair that is not expected to work, or one whose verdict is unknown.
  return stops.some((stop) =>
    active.some(
      ({ scope, name, severity, hostname, interface: port }) =>
        hostname === stop.hostname &&
        (scope === 'node'
          ? verdict === 'unknown' || name === 'interfaces'
          : scope === 'link' && severity !== 'WARNING' && port === stop.interface),
    ),
  )
}

/** A round trip needs both directions. */
function isLost(loss: ApiLoss, { from, to, verdict, protocol, isSized }: PathSubject): boolean {
  if (loss.protocol !== null && loss.protocol !== protocol) return false
  if (verdict === 'delivered' && !loss.measured && !loss.partial) return false
  if (verdict === 'dropped' && loss.partial && !isSized) return false
  const isLostFrom = (source: PathEnd, destination: PathEnd) =>
    isAmong(loss.from, source) && (loss.prefix === destination.address || isDestination(loss, destination))
  return isLostFrom(from, to) || isLostFrom(to, from)
}

function isDestination({ to, prefix }: ApiLoss, end: PathEnd): boolean {
  if (prefix === null) return isAmong(to, end)
  // A longer route may still lead to a node inside the prefix, as it does to all inside a default route.
  const isReceiver = end.hostnames.length === 0 || (!isInternet(prefix) && isAmong(to, end))
  return isReceiver && isInPrefix(prefix, end)
}

function isAmong(names: readonly string[] | null, end: PathEnd): boolean {
  if (names === null) return true
  if (end.hostnames.length > 0) return end.hostnames.some((hostname) => names.includes(hostname))
  return names.some((name) => isInPrefix(name, end))
}

/** The prefix may be a plain address, and the end's address a prefix. */
function isInPrefix(prefix: string, { address = '', isInside }: PathEnd): boolean {
  if (isInside && isInternet(prefix)) return false
  const outer = parseTypedIp(prefix)
  const inner = parseTypedIp(address)
  if (!outer || !inner || outer.address.includes(':') !== inner.address.includes(':')) return false
  if (outer.length === undefined) return outer.address === inner.address
  return (
    (inner.length ?? Infinity) >= outer.length &&
    clearHostBits(inner.address, outer.length) === clearHostBits(outer.address, outer.length)
  )
}
