/** Tells the culprit of each open alert from its victims, and picks the lost paths that a map draws. */

import { isInSubnet } from '../../base/text/net/ip.ts'
import { type Alert, findCulprit } from '../../protocol/alerts/alert.ts'
import { addUnlistedVictims, type LostTraffic } from '../../protocol/alerts/alert-losses.ts'
import { isSevere } from '../../protocol/alerts/api-alerts.ts'
import { isInternet } from '../../protocol/alerts/diagnosis.ts'
import type { LossyPath, TopologyFault, TopologyLink } from '../../protocol/query/topology.ts'
import { toHostPairKey } from './graph.ts'

/** More lines would hide the cables. */
export const MAX_LOST_PATHS = 6

/** Returns the alert with all its victims, unless its losses would also mark nodes that are none. */
export function withAllVictims(alert: Alert): Alert {
  const { affected = [], omittedNodes = 0, losses = [] } = alert
  if (omittedNodes === 0) return alert
  const all = addUnlistedVictims(affected, losses)
  const missingCount = affected.length + omittedNodes - all.length
  return missingCount < 0 ? alert : { ...alert, affected: all, omittedNodes: missingCount }
}

export function toFault(alert: Alert): TopologyFault {
  const { id, summary, cause, affected = [] } = alert
  const culprit = findCulprit(alert)
  // Packets for a victim may end at a healthy node. One that the fault's wording names may share the blame.
  const named = new Set((alert.headline?.fault ?? summary).split(/[\s,:;()]+/))
  const stops = alert.conditions.flatMap(({ scope, hostname, clearedAt }) =>
    scope === 'path' && clearedAt === undefined && !named.has(hostname) ? hostname : [],
  )
  return {
    alertId: id,
    summary,
    cause: cause ? `${cause.hostname} ${cause.text}` : null,
    culprit,
    victims: [...new Set([...affected, ...stops])].filter((name) => name !== culprit),
    lostPaths: selectLostPaths(alert),
    isSevere: isSevere(alert) || affected.length > 0,
  }
}

/** Gives each of the first victims a path before any gets its second. */
function selectLostPaths({ losses = [], affected = [], conditions }: Alert): [string, string][] {
  const sources = conditions.flatMap(({ examplePath, clearedAt }) =>
    examplePath && clearedAt === undefined && !affected.includes(examplePath.from) ? examplePath.from : [],
  )
  const listPeers = (victim: string) => {
    const ends = losses.map(({ from, to }) =>
      to?.includes(victim) ? from : from?.includes(victim) ? to : undefined,
    )
    // A long end is not listed. It has the sources of the examples, if no loss is about others.
    return ends.flatMap((end) => end ?? (ends.includes(undefined) ? [] : sources))
  }
  const victims = affected.slice(0, MAX_LOST_PATHS)
  const peers = victims.map((victim) => [...new Set(listPeers(victim))].filter((name) => name !== victim))
  const paths = new Map<string, [string, string]>()
  for (let round = 0; round < MAX_LOST_PATHS; round++)
    for (const [i, victim] of victims.entries()) {
      const peer = peers[i]![round]
      if (peer !== undefined) paths.set(toHostPairKey(peer, victim), [peer, victim])
    }
  return [...paths.values()].slice(0, MAX_LOST_PATHS)
}

/** Returns a test for whether an alert has lost the probes of this pair, or has cut off one of its ends. */
export function bindLossExplainer(alerts: readonly Alert[]): (path: LossyPath) => boolean {
  // A filter for some ports lets the probes pass, and they do not go to the Internet.
  const isProbed = ({ protocol, prefix = '' }: LostTraffic) => !protocol && !isInternet(prefix)
  const victims = new Set(
    alerts.flatMap(({ affected = [], losses }) => (!losses || losses.some(isProbed) ? affected : [])),
  )
  const losses = alerts
    .flatMap(({ losses = [] }) => losses.filter(isProbed))
    .map(({ from, to, prefix }) => ({ from: from && new Set(from), to: to && new Set(to), prefix }))
  const has = (end: ReadonlySet<string> | null, name: string) => end?.has(name) ?? true
  return ({ hostname, peerHostname, target }) => {
    const peer = peerHostname ?? target
    const isLost = ({ from, to, prefix }: (typeof losses)[number]) =>
      prefix === undefined
        ? (has(from, hostname) && has(to, peer)) || (has(from, peer) && has(to, hostname))
        : has(from, hostname) && isInSubnet(prefix, target)
    return victims.has(hostname) || victims.has(peer) || losses.some(isLost)
  }
}

/**
 * Returns a search for the alert of a link. A dead node may have more links than its alert lists, and the
 * alert of a silent agent lists none of those whose state is therefore unknown.
 */
export function bindAlertFinder(alerts: readonly Alert[]): (link: TopologyLink) => string | null {
  const byHost = Map.groupBy(
    alerts.flatMap(({ id, conditions }) =>
      conditions.flatMap(({ scope, name, hostname, clearedAt }) =>
        scope === 'node' && clearedAt === undefined ? { id, hostname, isDead: name === 'interfaces' } : [],
      ),
    ),
    ({ hostname }): string | null => hostname,
  )
  return ({ hostname, peerHostname, state, problems }) => {
    const own = problems.find(({ alertId }) => alertId !== null)?.alertId
    if (own || state === 'up') return own ?? null
    const ofEnds = [hostname, peerHostname].flatMap((name) => byHost.get(name) ?? [])
    return ofEnds.find(({ isDead }) => isDead || state === 'unknown')?.id ?? null
  }
}
