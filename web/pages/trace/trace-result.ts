/** The JSON of `netq trace`, and what the console concludes from it as a whole. */

import { formatAge } from '../../../src/base/text/format/duration.ts'
import { pluralize } from '../../../src/base/text/format/plurals-and-periods.ts'

export type PathVerdict = 'delivered' | 'dropped' | 'unknown'

export interface TraceMessage {
  readonly code: string
  readonly facts: {
    readonly hostname?: string
    readonly interface?: string
    readonly mtu?: number
    readonly peerHostname?: string
    readonly peerInterface?: string
    readonly peerMtu?: number
  }
  readonly sentence: string
}

export interface TraceHopJson {
  readonly hostname: string
  readonly inPort: string | null
  readonly inVlan: number | null
  readonly inTunnel: number | null
  readonly inRouterIf: string | null
  readonly route: string | null
  readonly via: string | null
  readonly outRouterIf: string | null
  readonly outVrf: string | null
  readonly outTunnel: number | null
  readonly outPort: string | null
  readonly outVlan: number | null
  readonly mtu: number | null
}

interface TraceTunnel {
  readonly vni: number
  readonly fromVtep: string | null
  readonly toVtep: string
  /** Hops are numbered from 1. */
  readonly fromHop: number
  readonly toHop: number | null
}

export interface TracedPath {
  readonly id: number
  readonly verdict: PathVerdict
  /** Why a delivered packet may yet be dropped. */
  readonly unverified?: string | null
  readonly mtu: number | null
  readonly interface: string | null
  readonly errors: readonly TraceMessage[]
  readonly unknown: readonly TraceMessage[]
  readonly warnings: readonly TraceMessage[]
  readonly hops: readonly TraceHopJson[]
  readonly tunnels: readonly TraceTunnel[]
}

export interface PortErrors extends Readonly<Record<`${'rx' | 'tx'}${'Errors' | 'Drops'}`, number>> {
  readonly hostname: string
  readonly interface: string
  readonly seconds: number
}

/** One direction of a trace. */
export interface OneWayTrace {
  readonly from: string
  readonly to: string
  readonly pathMtu: number | null
  readonly paths: readonly TracedPath[]
  readonly linkErrors?: readonly PortErrors[]
  readonly probe: {
    readonly source: string
    readonly target: string
    readonly state: string
    readonly lossPercent: number | null
    readonly rttMs: number | null
  } | null
}

export interface TraceJson extends OneWayTrace {
  readonly verdict: PathVerdict
  readonly back?: OneWayTrace
  readonly truncatedResult: boolean
}

export type ProblemLevel = 'bad' | 'unknown' | 'warning'

export interface TraceFinding {
  readonly level: ProblemLevel
  readonly text: string
  /** The affected paths, such as `1 of 2 forward paths`. */
  readonly scope: string
}

/** These warnings describe how the path was found, and call for no action. */
const NOTE_CODES = [
  ...['no-lldp', 'not-asked', 'flooded', 'longer'],
  ...['in-underlay', 'tunnel-handshake'],
  ...['rules-not-followed', 'translated', 'source-without-agent'],
]
const ETHERNET_MTU_BYTES = 1500

/** Every tunnel lowers the MTU, which matters only if a standard frame no longer fits. */
export const isNote = ({ code, facts }: TraceMessage) =>
  NOTE_CODES.includes(code) || (code === 'tunnel-mtu' && facts.mtu! >= ETHERNET_MTU_BYTES)

export const getStopReason = ({ errors, unknown }: TracedPath): TraceMessage | undefined =>
  errors[0] ?? unknown[0]

export const toStopLevel = ({ verdict }: TracedPath): ProblemLevel =>
  verdict === 'dropped' ? 'bad' : 'unknown'

export const listDistinct = <T>(items: readonly T[]) => [...new Set(items)]

export function formatPortErrors(port: PortErrors): string {
  const counts = [
    [port.rxErrors, 'RX error'],
    [port.rxDrops, 'RX drop'],
    [port.txErrors, 'TX error'],
    [port.txDrops, 'TX drop'],
  ] as const
  const amounts = counts.flatMap(([count, noun]) => (count > 0 ? pluralize(count, noun) : [])).join(', ')
  return `${port.hostname} ${port.interface}: ${amounts} in the last ${formatAge(port.seconds * 1000)}`
}

export const LEVELS_WORST_FIRST: readonly (ProblemLevel | undefined)[] = [
  'bad',
  'unknown',
  'warning',
  undefined,
]

/** Lists each problem of both directions once, worst first. */
export function listFindings(result: TraceJson): TraceFinding[] {
  const directions = [
    ['forward', result] as const,
    ...(result.back ? [['return', result.back] as const] : []),
  ]
  const found = directions.flatMap(([name, { paths, linkErrors = [], probe }]) => {
    const occurrences = paths.flatMap((path) => {
      const reason = getStopReason(path)
      const warnings = path.warnings.filter((warning) => !isNote(warning))
      return [
        ...(reason ? [{ level: toStopLevel(path), text: reason.sentence, key: reason.sentence }] : []),
        ...warnings.map((warning) => ({
          level: 'warning' as const,
          text: warning.sentence,
          key: toKey(warning),
        })),
      ]
    })
    // A little loss does not change the verdict of the paths.
    const isLossy = probe?.state === 'lossy' && paths.every(({ verdict }) => verdict === 'delivered')
    const losses = isLossy
      ? [`${probe.lossPercent}% of the probes from ${probe.source} to ${probe.target} are lost`]
      : []
    return [
      ...losses.map((text) => ({ level: 'warning' as const, text, key: text, scope: `${name} path` })),
      ...[...Map.groupBy(occurrences, ({ key }) => key).values()].map((group) => ({
        ...group[0]!,
        scope: paths.length === 1 ? `${name} path` : `${group.length} of ${paths.length} ${name} paths`,
      })),
      ...linkErrors.map(formatPortErrors).map((text) => ({
        level: 'warning' as const,
        text,
        key: text,
        scope: 'all traffic of the port',
      })),
    ]
  })
  const findings = [...Map.groupBy(found, ({ key }) => key).values()].map(
    (group): TraceFinding => ({
      level: group[0]!.level,
      text: group[0]!.text,
      scope: listDistinct(group.map(({ scope }) => scope)).join(', '),
    }),
  )
  if (result.truncatedResult)
    findings.push({ level: 'unknown', text: 'the search reached its limit', scope: 'more paths may exist' })
  for (const [name, { paths }] of directions)
    if (paths.length === 0)
      findings.push({ level: 'unknown', text: 'no path was found', scope: `${name} path` })
  return findings.sort((a, b) => LEVELS_WORST_FIRST.indexOf(a.level) - LEVELS_WORST_FIRST.indexOf(b.level))
}

/** The return path reports the same MTU mismatch with its ends swapped. */
function toKey({ code, facts, sentence }: TraceMessage): string {
  const ends = [`${facts.hostname} ${facts.interface}`, `${facts.peerHostname} ${facts.peerInterface}`]
  return code === 'mtu-differs' ? ends.sort().join(' ') : sentence
}

/** States the verdict in a few words: `Dropped at spine01`. */
export function formatHeadline(result: TraceJson): string {
  if (result.verdict === 'unknown') return 'Delivery unknown'
  const all = [...result.paths, ...(result.back?.paths ?? [])]
  if (result.verdict === 'delivered' && all.some(({ unverified }) => unverified))
    return 'Delivered, not verified'
  if (result.verdict === 'delivered')
    return listFindings(result).length > 0 ? 'Delivered, with warnings' : 'Delivered'
  const isDropped = ({ verdict }: TracedPath) => verdict === 'dropped'
  const isForward = result.paths.some(isDropped)
  const { paths } = isForward ? result : result.back!
  const dropped = paths.filter(isDropped)
  const hosts = listDistinct(dropped.map((path) => findUnreachedHost(path) ?? path.hops.at(-1)!.hostname))
  const subject = isForward ? 'Dropped' : 'Reply dropped'
  const share = dropped.length < paths.length ? ` on ${dropped.length} of ${paths.length} paths` : ''
  return `${subject} at ${hosts.length <= 2 ? hosts.join(' and ') : `${hosts.length} nodes`}${share}`
}

/** Returns the node at the far end of a path's last cable, if the path stops because of that node. */
export function findUnreachedHost(path: TracedPath): string | undefined {
  const last = path.hops.at(-1)!
  const named = getStopReason(path)?.facts.hostname
  return last.outPort !== null && named !== last.hostname ? named : undefined
}

/** Says how the delivered paths of the two directions differ, if they do. */
export function describeAsymmetry(forward: OneWayTrace, back: OneWayTrace): string | undefined {
  // A path that stops early would look like a different route.
  const isComplete = ({ paths }: OneWayTrace) =>
    paths.length > 0 && paths.every(({ verdict }) => verdict === 'delivered')
  if (!isComplete(forward) || !isComplete(back)) return undefined
  const listUsed = ({ paths }: OneWayTrace) =>
    listDistinct([
      ...paths.flatMap(({ hops }) => hops.map(({ hostname }) => hostname)),
      ...paths.flatMap(({ tunnels }) => tunnels.map(({ vni }) => `VNI ${vni}`)),
    ])
  const there = listUsed(forward)
  const home = listUsed(back)
  const parts = [
    ['forward', there.filter((name) => !home.includes(name))] as const,
    ['return', home.filter((name) => !there.includes(name))] as const,
  ].flatMap(([name, only]) => (only.length > 0 ? `only the ${name} path uses ${only.join(', ')}` : []))
  return parts.length > 0 ? `Asymmetric routing: ${parts.join('; ')}` : undefined
}
