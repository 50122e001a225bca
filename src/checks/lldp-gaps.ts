/** Tests of the links that LLDP sees from only one end, or not at all. */

import { formatShortList } from '../base/text/format/short-list.ts'
import type { NetworkState } from '../network/state/network-state.ts'
import { isFromOtherProtocol } from '../network/state/polled-nodes.ts'
import { trackByHost } from '../network/state/result-cache.ts'
import { SAMPLING_LAG_MS } from '../network/state/sampling.ts'
import { isRecent } from '../protocol/core/recency.ts'
import type { Row, StoredRow } from '../tables/core/table.ts'
import { linkTable } from '../tables/link/link.ts'
import { lldpTable } from '../tables/link/lldp.ts'
import { isOutdatedNeighbor, toInterfaceSubject, toLinkSubject } from './engine/link-pairs.ts'
import { evaluateRows, NOT_PROVIDED, toPendingProblem } from './engine/row-tests.ts'
import type { CheckTest } from './engine/types.ts'

/** Two advertisements at the default interval, and a poll. The ends of a link appear in turn. */
const DISCOVERY_MS = 90_000

/** Vendors keep a neighbor for 120 s by default, and the table is then read only at the next poll. */
const POLLED_DISCOVERY_MS = 120_000 + SAMPLING_LAG_MS

const isLivePort = ({ type, state }: Row) => (type === 'swp' || type === 'eth') && state === 'up'
const hasNeighbor = (snapshot: NetworkState, hostname: string, name: Row[string] | undefined) =>
  snapshot.findRows(lldpTable, hostname, 'interface', name).length > 0

/** A link that passes frames in one direction only, such as one with a broken fiber, can keep its carrier. */
export const oneWayLldpTest: CheckTest = {
  name: 'LLDP Symmetry',
  needs: [lldpTable],
  settleMs: DISCOVERY_MS,
  // An outcome that needs `transmitters` has read the time, and so is not reused.
  isLocal: true,
  createEvaluator(snapshot) {
    let transmitters: ReadonlySet<string | undefined> | undefined
    return (hostname) =>
      evaluateRows(snapshot.rows(lldpTable, hostname) ?? [], toLinkSubject, (neighbor) => {
        const { row, agentTime } = neighbor
        // The other tests report a peer that is unknown.
        const peer = snapshot.resolvePeerPort(row, hostname)
        if (
          isOutdatedNeighbor(snapshot, neighbor) ||
          isFromOtherProtocol(snapshot, neighbor) ||
          (peer && !snapshot.provides([lldpTable], peer.hostname))
        )
          return NOT_PROVIDED
        const peerNeighbors = peer && snapshot.rows(lldpTable, peer.hostname)
        if (!peerNeighbors || hasNeighbor(snapshot, peer.hostname, peer.interface)) return undefined
        if (peerNeighbors.length > 0 && peerNeighbors.every((one) => isFromOtherProtocol(snapshot, one)))
          return NOT_PROVIDED
        const [link] = snapshot.findRows(linkTable, peer.hostname, 'interface', peer.interface)
        if (!link || hasNeighbor(snapshot, peer.hostname, link.row.master)) return undefined
        const isNewerThan = (ms: number) =>
          [agentTime, link.agentTime].some((time) => isRecent(time, snapshot.at, ms))
        if (isNewerThan(DISCOVERY_MS)) return undefined
        transmitters ??= new Set(
          snapshot.allRows(lldpTable).map((other) => snapshot.peers.resolveHost(other.row)),
        )
        const reason = `one-way LLDP: ${peer.hostname} ${peer.interface} does not hear this port`
        const device = [peer.hostname, hostname].find((name) => snapshot.isPolled(name))
        if (device !== undefined && isNewerThan(POLLED_DISCOVERY_MS))
          return { ...toPendingProblem(reason, device), isAdvisory: true }
        // This end may be set to only receive, and the peer may run a program other than lldpd.
        return transmitters.has(hostname) && peerNeighbors.length > 0
          ? reason
          : { unknown: reason, isAdvisory: true }
      })
  },
}

/**
 * A host that has an agent but no LLDP may be at the far end of any switch port without a neighbor. Both ends
 * of such a link are monitored, so it is listed as not compared. A host need not run lldpd to be healthy.
 */
export const unidentifiedLinkTest: CheckTest = {
  name: 'Links Without LLDP',
  needs: [lldpTable, linkTable],
  createEvaluator(snapshot) {
    const getPorts = trackLivePorts(snapshot)
    const silentHosts = snapshot.hostnames.filter((hostname) => getPorts(hostname).isSilent)
    const unknown = `no LLDP neighbor; LLDP reports nothing on ${formatShortList(silentHosts)}`
    return (hostname) => {
      const { heard, unheard } = getPorts(hostname)
      const listed = silentHosts.length > 0 ? unheard : []
      const { findings } = evaluateRows(listed, toInterfaceSubject, () => ({ unknown, isAdvisory: true }))
      return { checked: heard + listed.length, findings }
    }
  },
}

/** Counts the live ports that see a neighbor, and lists the switch ports that do not. */
const trackLivePorts = trackByHost((snapshot, hostname) => {
  const ports = (snapshot.rows(linkTable, hostname) ?? []).filter(({ row }) => isLivePort(row))
  const neighbors = snapshot.rows(lldpTable, hostname)
  const isHeard = ({ row }: StoredRow) =>
    hasNeighbor(snapshot, hostname, row.interface) || hasNeighbor(snapshot, hostname, row.master)
  // A management port has no master, or is in a VRF.
  const isSwitchPort = ({ row: { type, master } }: StoredRow) =>
    type === 'swp' || ['bond', 'team', 'bridge'].includes(String(snapshot.findLink(hostname, master)?.type))
  return {
    isSilent: neighbors?.length === 0 && ports.length > 0,
    heard: ports.filter(isHeard).length,
    unheard: neighbors?.length ? ports.filter((port) => !isHeard(port) && isSwitchPort(port)) : [],
  }
})
