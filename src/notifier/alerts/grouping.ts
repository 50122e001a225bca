import type { AlertCondition } from '../../model/alerts/condition.ts'
import { getDueTime, type TrackedCondition } from './tracked-condition.ts'

/*
 * Conditions share a cause if they are close in topology and in time. A condition that joins a firing alert
 * is not notified, so each window is as short as its protocol allows: a duplicate beats a missed page.
 */

/** After an alert fires, any related condition joins it for this long. */
const JOIN_WINDOW_MS = 30_000
/** An agent is rotten after 90 s, and reachability is checked less often on a large network. */
const SLOW_DETECTION_WINDOW_MS = 150_000
/** A BGP session notices a dead cable after its hold time, 180 s by default. */
const HOLD_TIME_WINDOW_MS = 200_000
/** A node that has just come back reports its own links, sessions and clock as down. */
const BOOT_WINDOW_MS = 60_000

/** The checks that report the same faults as these event types. */
const CHECK_BY_EVENT_TYPE: Readonly<Record<string, string>> = {
  NTP: 'ntp',
  Temp: 'sensors',
  Fan: 'sensors',
  PSU: 'sensors',
}

/** Returns equal text for conditions that the filters and silences would treat alike. */
export type RoutingKeyGetter = (condition: AlertCondition) => string

const isNetworkFault = ({ scope }: AlertCondition) => scope !== 'local'

/** A path, or a check's finding about the whole fabric, such as a VNI, may be far from its cause. */
export const isRemoteEffect = ({ scope, source, peer, interface: name }: AlertCondition) =>
  scope === 'path' || (scope === 'session' && source === 'check' && peer === undefined && name === undefined)

const listHosts = ({ hostname, peer }: AlertCondition) => (peer === undefined ? [hostname] : [hostname, peer])

export const formatHostPair = (condition: AlertCondition): string => listHosts(condition).sort().join(' ')

/** Conditions that have a key in common are related. */
function listRelationKeys(condition: AlertCondition, getRoutingKey: RoutingKeyGetter): string[] {
  const { scope, source, name, peer } = condition
  if (condition.isSentAsEvent) return []
  if (scope === 'local') {
    const family = source === 'event' ? (CHECK_BY_EVENT_TYPE[name] ?? name) : name
    return [`local ${source === 'threshold'} ${family} ${getRoutingKey(condition)}`]
  }
  const keys = listHosts(condition).map((hostname) => `host ${hostname}`)
  // Nodes that go silent, lose a daemon or claim an address at once are one alert, even if far apart.
  if (scope === 'node') keys.push('node')
  else if (scope === 'session' && peer === undefined) keys.push(`name ${name}`)
  return keys
}

/** Decides whether a new condition belongs to one firing alert. */
export class AlertNeighborhood {
  private readonly ageMs: number
  private readonly now: number
  private readonly getRoutingKey: RoutingKeyGetter
  private readonly keys = new Set<string>()
  private readonly ports = new Set<string>()
  private readonly pairs = new Set<string>()
  /** `<reporting host> <peer>` of each failed link. */
  private readonly linkReports = new Set<string>()
  private readonly bootingHosts = new Set<string>()
  private hasNetworkFault = false

  constructor(firedAt: number, now: number, getRoutingKey: RoutingKeyGetter) {
    // After a clock step the age is unknown, and the windows are closed.
    this.ageMs = now < firedAt ? Number.POSITIVE_INFINITY : now - firedAt
    this.now = now
    this.getRoutingKey = getRoutingKey
  }

  add({ condition, clearedAt }: TrackedCondition): void {
    const { scope, hostname, peer } = condition
    if (clearedAt !== undefined) {
      if (scope === 'node' && this.now - clearedAt <= BOOT_WINDOW_MS) this.bootingHosts.add(hostname)
      return
    }
    if (this.ageMs > HOLD_TIME_WINDOW_MS || condition.isSentAsEvent) return
    for (const key of listRelationKeys(condition, this.getRoutingKey)) this.keys.add(key)
    if (!isNetworkFault(condition)) return
    this.hasNetworkFault = true
    if (scope === 'path') return
    if (condition.interface !== undefined) this.ports.add(`${hostname} ${condition.interface}`)
    if (peer !== undefined) this.pairs.add(formatHostPair(condition))
    if (scope === 'link') this.linkReports.add(`${hostname} ${peer}`)
  }

  isBootEffect(condition: AlertCondition): boolean {
    if (condition.isSentAsEvent || condition.source === 'threshold') return false
    return listHosts(condition).some((host) => this.bootingHosts.has(host))
  }

  includes(condition: AlertCondition): boolean {
    const { scope } = condition
    if (condition.isSentAsEvent) return false
    if (this.ageMs > HOLD_TIME_WINDOW_MS) return false
    if (this.ageMs <= JOIN_WINDOW_MS) {
      if (this.hasNetworkFault && isRemoteEffect(condition)) return true
      if (listRelationKeys(condition, this.getRoutingKey).some((key) => this.keys.has(key))) return true
    }
    if (scope === 'local') return false
    if (scope === 'node' || isRemoteEffect(condition)) {
      const sharesHost = listHosts(condition).some((host) => this.keys.has(`host ${host}`))
      return this.ageMs <= SLOW_DETECTION_WINDOW_MS && sharesHost
    }
    return this.isOnFailedCable(condition)
  }

  /** A second link that a host reports toward the same peer is a parallel cable, and a new fault. */
  private isOnFailedCable(condition: AlertCondition): boolean {
    const { scope, hostname, peer } = condition
    if (this.ports.has(`${hostname} ${condition.interface}`)) return true
    if (peer === undefined || !this.pairs.has(formatHostPair(condition))) return false
    return scope !== 'link' || !this.linkReports.has(`${hostname} ${peer}`)
  }
}

/** Partitions the conditions that belong to no firing alert into groups with one cause each. */
export function groupByCause(
  members: readonly TrackedCondition[],
  getRoutingKey: RoutingKeyGetter,
): TrackedCondition[][] {
  const effects = members.filter(({ condition }) => isRemoteEffect(condition))
  const faults = members.filter(({ condition }) => !isRemoteEffect(condition))
  const groups = connect(faults, ({ condition }) => listRelationKeys(condition, getRoutingKey))
  // Effects are attached afterward, or a path across the fabric would merge unrelated faults.
  const groupByHost = new Map<string, TrackedCondition[]>()
  let oldest: TrackedCondition[] | undefined
  for (const group of groups) {
    if (!isNetworkFault(group[0]!.condition)) continue
    oldest ??= group
    for (const { condition } of group) for (const host of listHosts(condition)) groupByHost.set(host, group)
  }
  const unexplained: TrackedCondition[] = []
  for (const effect of effects) {
    const nearest = listHosts(effect.condition).map((host) => groupByHost.get(host))
    const group = nearest.find(Boolean) ?? oldest ?? unexplained
    group.push(effect)
  }
  return unexplained.length > 0 ? [...groups, unexplained] : groups
}

/** Returns the connected components of members that share a key, oldest first. */
function connect(
  members: readonly TrackedCondition[],
  listKeys: (member: TrackedCondition) => readonly string[],
): TrackedCondition[][] {
  const sorted = members.toSorted((a, b) => getDueTime(a) - getDueTime(b))
  const parents = sorted.map((_, index) => index)
  const findRoot = (index: number): number => {
    let root = index
    while (parents[root] !== root) {
      parents[root] = parents[parents[root]!]!
      root = parents[root]!
    }
    return root
  }
  const firstByKey = new Map<string, number>()
  sorted.forEach((member, index) => {
    for (const key of listKeys(member)) {
      const first = firstByKey.get(key)
      if (first === undefined) firstByKey.set(key, index)
      else parents[findRoot(index)] = findRoot(first)
    }
  })
  return [...Map.groupBy(sorted, (_, index) => findRoot(index)).values()]
}
