/** Tells the culprit of each open alert from its victims, and picks the lost paths that a map draws. */

import type { Alert } from '../../detect/definitions/alerts/alert.ts'
import { isSevere } from '../../detect/definitions/alerts/api-alerts.ts'
import type { LossyPath, TopologyFault } from '../definitions/topology.ts'
import { toHostPairKey } from './graph.ts'

/** More lines would hide the cables. */
export const MAX_LOST_PATHS = 6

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

/** A failed path alone does not show which of its nodes is at fault. An ended fault has no culprit. */
function findCulprit({ cause, hostname, headline, clearedAt, conditions: [lead] }: Alert): string | null {
  if (clearedAt !== undefined) return null
  if (cause) return cause.hostname
  return lead?.scope !== 'path' || headline?.kind === 'drop' ? hostname : null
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

/** Returns a test for whether an alert has lost this pair, or has cut off one of its ends. */
export function bindLossExplainer(alerts: readonly Alert[]): (path: LossyPath) => boolean {
  const victims = new Set(alerts.flatMap(({ affected = [] }) => affected))
  const losses = alerts
    .flatMap(({ losses = [] }) => losses)
    .map(({ from, to }) => ({ from: from && new Set(from), to: to && new Set(to) }))
  const isLost = (source: string, destination: string) =>
    losses.some(({ from, to }) => (from?.has(source) ?? true) && (to?.has(destination) ?? true))
  return ({ hostname, peerHostname, target }) => {
    const peer = peerHostname ?? target
    return victims.has(hostname) || victims.has(peer) || isLost(hostname, peer) || isLost(peer, hostname)
  }
}
