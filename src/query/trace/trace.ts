import { setImmediate as turnOfLoop } from 'node:timers/promises'
import { normalizeIp, parsePrefix } from '../../text/net/ip.ts'
import { LONGEST_MS, MOST_MS, workedMs } from './budget.ts'
import { gaps, open, remarked, remarks } from './dispositions.ts'
import { Walk } from './l3-forwarding.ts'
import { here, type Path, startAt, type Ways } from './path.ts'
import type { Network } from './snapshot.ts'
import { addressOf, interfacesIn, type Start, senderOf, startsFrom } from './source.ts'

/** What packets are sent to: an IP address, or a MAC address in a VLAN. */
type Destination = { readonly ip: string } | { readonly mac: string; readonly vlan: number }

/** What is to be traced. */
export interface Way {
  /** A host, or an IP address; as it is asked for, also a MAC address. */
  readonly from: string
  readonly to: Destination
  /** Undefined: that of the address that sends, and of a host the default one. */
  readonly vrf?: string
  /** Of several nodes that have the address that sends, those that count. */
  readonly hostnames?: readonly string[]
}

/** All ways from one place to another; those that do not come to their end first. */
export interface Traced extends Way {
  readonly paths: readonly Path[]
  /** Whether there are more. */
  readonly isCut: boolean
}

/** Ways that are followed at most: who has more does not read them all either. */
const MOST = 1000
/** For so long they are looked for at once, in milliseconds: others are answered in between. */
const AT_ONCE_MS = 10
const ORDER: readonly Path['end']['verdict'][] = ['dropped', 'unknown', 'delivered']

/** The ways by which packets go now, as far as their nodes tell, and as far as there is time. */
export async function trace(network: Network, asked: Way): Promise<Traced> {
  const from = senderOf(network, asked.from, 'ip' in asked.to ? parsePrefix(asked.to.ip)?.version : undefined)
  if (typeof from !== 'string') return { ...asked, paths: [from], isCut: false }
  const way = { ...asked, from }
  const paths: Path[] = []
  let isCut = false
  const [begun, worked] = [performance.now(), workedMs()]
  let since = begun
  for (const path of pathsOf(network, way)) {
    isCut = path !== undefined && paths.length === MOST
    if (isCut) break
    if (path) paths.push(path)
    const now = performance.now()
    if (now - since < AT_ONCE_MS) continue
    isCut = workedMs() - worked > MOST_MS || now - begun > LONGEST_MS
    if (isCut) break
    await turnOfLoop()
    since = performance.now()
  }
  const rank = ({ end }: Path) => ORDER.indexOf(end.verdict)
  return { ...way, paths: compared(paths).sort((a, b) => rank(a) - rank(b)), isCut }
}

/**
 * The ways, those with a warning that are longer than another from the same node: what is sent by them comes
 * later, and has more that may fail.
 */
function compared(paths: readonly Path[]): Path[] {
  const fewest = new Map<string, number>()
  const isWhole = ({ end }: Path) => end.verdict === 'delivered'
  for (const { hops } of paths.filter(isWhole)) {
    const { hostname } = hops[0]!
    fewest.set(hostname, Math.min(hops.length, fewest.get(hostname) ?? Infinity))
  }
  return paths.map((path) => {
    const [nodes, least] = [path.hops.length, fewest.get(path.hops[0]!.hostname)!]
    const isLonger = isWhole(path) && nodes > least
    return isLonger
      ? { ...path, ...remarked(path, remarks.create('longer', { nodes, fewest: least })) }
      : path
  })
}

function* pathsOf(network: Network, { from, to, vrf, hostnames }: Way): Ways {
  const starts = startsFrom(network, from, vrf)
  if ('end' in starts) {
    yield starts
    return
  }
  const walk = new Walk(network)
  for (const start of starts) {
    if (hostnames && !hostnames.includes(start.hostname)) continue
    if ('ip' in to) yield* walk.routed(start.vrf, normalizeIp(to.ip), start.trail)
    else yield* bridgedFrom(network, walk, start, to)
  }
}

function* bridgedFrom(
  network: Network,
  walk: Walk,
  { trail, hostname }: Start,
  { mac, vlan }: Exclude<Destination, { ip: string }>,
): Ways {
  const ways = interfacesIn(network, hostname, vlan, mac)
  if (ways.length === 0) yield open(trail, gaps.create('not-in-vlan', { hostname, vlan }))
  for (const { out, tag } of ways) yield* walk.bridged(out, tag, mac, trail)
}

/** The ways of the answers: from where the packets come to their end, to who sent them. */
export async function traceBack(network: Network, { from, to, vrf, paths }: Traced): Promise<Traced> {
  const starts = startsFrom(network, from, vrf)
  const [start] = 'end' in starts ? [] : starts
  const first = paths[0]?.hops[0]
  const ends = paths.filter(({ end }) => end.verdict === 'delivered').map((path) => here(path).hostname)
  const hostnames = [...new Set(ends)]
  const unknown = (name: string): Traced => ({
    from: name,
    to: { ip: from },
    paths: [open(startAt(name), gaps.create('no-way-back', { name: from }))],
    isCut: false,
  })
  if ('ip' in to) {
    const { version } = parsePrefix(to.ip)!
    // Who sends to an address of its own does it by that address.
    const isOwn = first?.outRouterIf === null && hostnames.length > 0
    const sender = isOwn ? to.ip : start && addressOf(network, start, first?.outRouterIf ?? null, version)
    const ip = parsePrefix(from) ? from : sender
    if (ip === undefined) return unknown(to.ip)
    return trace(network, { from: to.ip, to: { ip }, ...(hostnames.length > 0 ? { hostnames } : {}) })
  }
  const out = start && first?.outPort ? network.links(start.hostname).get(first.outPort) : undefined
  const [reached] = hostnames
  if (reached === undefined || !out?.macAddress) return unknown(to.mac)
  return trace(network, { from: reached, to: { mac: out.macAddress, vlan: to.vlan } })
}
