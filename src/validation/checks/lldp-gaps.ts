/** Tests of the links that LLDP sees from only one end, or not at all. */

import type { CheckSnapshot } from '../../network/state/snapshot.ts'
import type { Row } from '../../tables/core/table.ts'
import { linkTable } from '../../tables/link/link.ts'
import { lldpTable } from '../../tables/link/lldp.ts'
import { formatShortList } from '../../text/format/short-list.ts'
import { toInterfaceSubject, toLinkSubject } from '../engine/link-pairs.ts'
import { evaluateRows } from '../engine/row-tests.ts'
import type { CheckTest } from '../engine/types.ts'

/** Two advertisements at the default interval, and a poll. The ends of a link appear in turn. */
const DISCOVERY_MS = 90_000

const isLivePort = ({ type, state }: Row) => (type === 'swp' || type === 'eth') && state === 'up'
const hasNeighbor = (snapshot: CheckSnapshot, hostname: string, name: Row[string] | undefined) =>
  snapshot.findRows(lldpTable, hostname, 'interface', name).length > 0

/** A link that passes frames in one direction only, such as one with a broken fiber, can keep its carrier. */
export const oneWayLldpTest: CheckTest = {
  name: 'LLDP Symmetry',
  needs: [lldpTable],
  settleMs: DISCOVERY_MS,
  createEvaluator(snapshot) {
    let transmitters: ReadonlySet<string | undefined> | undefined
    return (hostname) =>
      evaluateRows(snapshot.rows(lldpTable, hostname) ?? [], toLinkSubject, ({ row, agentTime }) => {
        // The other tests report a peer that is unknown.
        const peer = snapshot.resolvePeerPort(row, hostname)
        const peerNeighbors = peer && snapshot.rows(lldpTable, peer.hostname)
        if (!peerNeighbors || hasNeighbor(snapshot, peer.hostname, peer.interface)) return undefined
        const [link] = snapshot.findRows(linkTable, peer.hostname, 'interface', peer.interface)
        if (!link || hasNeighbor(snapshot, peer.hostname, link.row.master)) return undefined
        if (Math.max(agentTime, link.agentTime) > snapshot.at - DISCOVERY_MS) return undefined
        transmitters ??= new Set(
          snapshot.allRows(lldpTable).map((other) => snapshot.peers.resolveHost(other.row)),
        )
        const reason = `one-way LLDP: ${peer.hostname} ${peer.interface} does not hear this port`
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
    const silentHosts = snapshot.hostnames.filter(
      (hostname) =>
        snapshot.rows(lldpTable, hostname)?.length === 0 &&
        snapshot.rows(linkTable, hostname)?.some(({ row }) => isLivePort(row)),
    )
    const unknown = `no LLDP neighbor; LLDP reports nothing on ${formatShortList(silentHosts)}`
    return (hostname) => {
      const runsLldp = snapshot.rows(lldpTable, hostname)!.length > 0
      const isHeard = (row: Row) =>
        hasNeighbor(snapshot, hostname, row.interface) || hasNeighbor(snapshot, hostname, row.master)
      // A management port has no master, or is in a VRF.
      const isSwitchPort = ({ type, master }: Row) =>
        type === 'swp' ||
        ['bond', 'team', 'bridge'].includes(String(snapshot.findLink(hostname, master)?.type))
      const ports = snapshot
        .rows(linkTable, hostname)!
        .filter(
          ({ row }) =>
            runsLldp && isLivePort(row) && (isHeard(row) || (silentHosts.length > 0 && isSwitchPort(row))),
        )
      return evaluateRows(ports, toInterfaceSubject, ({ row }) =>
        isHeard(row) ? undefined : { unknown, isAdvisory: true },
      )
    }
  },
}
