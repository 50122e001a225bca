import { queryWarnings } from '../../../model/messages/query-warnings.ts'
import { checkSpecs } from '../../../model/queries/check-specs.ts'
import type { StoredRow } from '../../../tables/core/table.ts'
import { linkTable } from '../../../tables/link/link.ts'
import { lldpTable } from '../../../tables/link/lldp.ts'
import type { ExpectedCable } from '../../../text/net/expected-cable.ts'
import { normalizeHostname } from '../../../text/net/hostname.ts'
import { LINK_FAILURE_COLUMNS, LINK_SUMMARY_COUNTERS } from '../engine/link-pairs.ts'
import { toFinding } from '../engine/row-tests.ts'
import type { CheckSnapshot } from '../engine/snapshot.ts'
import type { CheckDefinition, CheckTest } from '../engine/types.ts'

/** Compares the cabling seen by LLDP with the operator's blueprint. */
export const cablingTopologyCheck: CheckDefinition = {
  line: checkSpecs.topology,
  reads: [lldpTable, linkTable],
  columns: LINK_FAILURE_COLUMNS,
  appliesToEveryPort: true,
  summary: LINK_SUMMARY_COUNTERS,
  tests: [],
  async prepare({ blueprint }) {
    const cables = await blueprint()
    return {
      ...cablingTopologyCheck,
      tests: [createCablingTest(cables ?? [])],
      listExtraNodes: (hasAgent) => cables?.flatMap((cable) => listUnmonitoredNodes(cable, hasAgent)) ?? [],
      ...(cables ? {} : { missingInput: queryWarnings.create('no-blueprint') }),
    }
  },
}

/** A cable with no agent on either end is reported as unknown, under its first node. */
function listUnmonitoredNodes([node, , peer]: ExpectedCable, hasAgent: (name: string) => boolean): string[] {
  return hasAgent(node) || hasAgent(peer) ? [] : [node]
}

function createCablingTest(cables: readonly ExpectedCable[]): CheckTest {
  return {
    name: 'Blueprint',
    needs: [lldpTable, linkTable],
    createEvaluator(snapshot) {
      const ends = cables.flatMap(([node, port, peer, peerPort]): ExpectedCable[] => [
        [node, port, peer, peerPort],
        [peer, peerPort, node, port],
      ])
      const byHost = Map.groupBy(ends, ([node]) => snapshot.resolveHost(node))
      return (hostname) => {
        const hostEnds = byHost.get(hostname) ?? []
        const findings = hostEnds.flatMap((end) => checkCable(snapshot, hostname, end) ?? [])
        return { checked: hostEnds.length, findings }
      }
    },
  }
}

function checkCable(snapshot: CheckSnapshot, hostname: string, [, port, peer, peerPort]: ExpectedCable) {
  const neighbors = (snapshot.rows(lldpTable, hostname) ?? []).filter(({ row }) =>
    isSamePort(snapshot, hostname, port, String(row.interface)),
  )
  const about = { interface: port, peerHostname: peer, peerInterface: peerPort }
  const host = snapshot.resolveHost(peer)
  if (neighbors.some((neighbor) => isExpectedPeer(snapshot, neighbor, peer, peerPort))) return undefined
  const [actual] = neighbors
  if (actual) {
    const reason = `miscabled: connected to ${actual.row.peerHostname} ${actual.row.peerInterface}`
    return { ...toFinding(reason, about), since: actual.agentTime }
  }
  // A peer without an agent or without current data may still be connected.
  const unknown = host === undefined ? 'no LLDP neighbor' : snapshot.explainUnknownPeer([lldpTable], host)
  if (unknown) return toFinding({ unknown }, about)
  const [localLink] = snapshot.findRows(linkTable, hostname, 'interface', port)
  return { ...toFinding('no LLDP neighbor', about), ...(localLink && { since: localLink.agentTime }) }
}

/** LLDP may add a domain to the hostname and identify the port by its MAC address. */
function isExpectedPeer(snapshot: CheckSnapshot, { row }: StoredRow, peer: string, port: string): boolean {
  const name = String(row.peerHostname)
  const host = snapshot.resolveHost(name)
  const isHost =
    host === undefined ? toShortName(name) === toShortName(peer) : host === snapshot.resolveHost(peer)
  return isHost && isSamePort(snapshot, host ?? name, port, String(row.peerInterface))
}

/** Either name may be the interface's MAC address. */
function isSamePort(snapshot: CheckSnapshot, hostname: string, first: string, second: string): boolean {
  if (first.toLowerCase() === second.toLowerCase()) return true
  // Do not compare the two interfaces' MAC addresses: bond members share one.
  const hasAddress = (name: string, address: string) =>
    snapshot.findLink(hostname, name)?.macAddress === address.toLowerCase()
  return hasAddress(first, second) || hasAddress(second, first)
}

const toShortName = (name: string) => normalizeHostname(name).split('.')[0]
