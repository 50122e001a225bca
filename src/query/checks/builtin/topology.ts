import { queryWarnings } from '../../../model/messages/query-warnings.ts'
import { checkSpecs } from '../../../model/queries/check-specs.ts'
import type { StoredRow } from '../../../tables/core/table.ts'
import { linkTable } from '../../../tables/link/link.ts'
import { lldpTable } from '../../../tables/link/lldp.ts'
import type { ExpectedCable } from '../../../text/net/expected-cable.ts'
import {
  isSamePortName,
  mayBeSameHost,
  parseMacAddress,
  splitPortName,
} from '../../../text/net/neighbor-identity.ts'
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
  const name = snapshot.peers.findNamedPort(hostname, port)?.interface ?? port
  const neighbors = snapshot.findRows(lldpTable, hostname, 'interface', name)
  const about = { interface: port, peerHostname: peer, peerInterface: peerPort }
  const host = snapshot.resolveHost(peer)
  const matches = neighbors.map((neighbor) => matchNeighbor(snapshot, neighbor, peer, peerPort))
  if (matches.includes(true)) return undefined
  const doubt = matches.find((match) => typeof match === 'string')
  if (doubt) return toFinding({ unknown: doubt }, about)
  const [actual] = neighbors
  // A switch that passes LLDP frames on often sends none of its own.
  if (host === undefined && new Set(neighbors.map(({ row }) => row.peerHostname)).size > 1)
    if (!neighbors.some(({ row }) => mayBeSameHost(String(row.peerHostname), peer)))
      return toFinding({ unknown: `shared segment: ${peer} is not among the LLDP neighbors` }, about)
  if (actual) {
    const reason = `miscabled: connected to ${actual.row.peerHostname} ${actual.row.peerInterface}`
    return { ...toFinding(reason, about), since: actual.agentTime }
  }
  // A peer without an agent or without current data may still be connected.
  const unknown = host === undefined ? 'no LLDP neighbor' : snapshot.explainUnknownPeer([lldpTable], host)
  if (unknown) return toFinding({ unknown }, about)
  const [localLink] = snapshot.findRows(linkTable, hostname, 'interface', name)
  return { ...toFinding('no LLDP neighbor', about), ...(localLink && { since: localLink.agentTime }) }
}

/** Returns whether the neighbor is the expected port, or the reason why that is unknown. */
function matchNeighbor(
  snapshot: CheckSnapshot,
  { hostname, row }: StoredRow,
  peer: string,
  port: string,
): boolean | string {
  const { peers } = snapshot
  const [name, portName] = [String(row.peerHostname), String(row.peerInterface)]
  const [actual, expected] = [peers.resolveHost(row), snapshot.resolveHost(peer)]
  if (actual !== undefined && expected !== undefined) {
    if (actual !== expected) return false
  } else if (!mayBeSameHost(name, peer) || (actual !== undefined && !mayBeSameHost(actual, peer)))
    return false
  else if (peers.hosts.listCandidates(peer).length > 1) return peers.explainUnresolved(peer)
  else if (actual === undefined && peers.hosts.listCandidates(name).length > 1)
    return peers.explainUnresolved(name)

  const ids = [portName, String(row.peerPortId ?? portName)]
  const mac = parseMacAddress(port)
  if (mac && ids.some((id) => parseMacAddress(id) === mac)) return true
  const actualPort = snapshot.resolvePeerPort(row, hostname)
  const expectedPort = actual === undefined ? undefined : peers.findNamedPort(actual, port)
  if (actualPort && expectedPort) return actualPort.interface === expectedPort.interface
  if (ids.some((id) => isSamePortName(id, port))) return true
  // Bond members share one MAC address, so it fits each of them.
  if (expectedPort && ids.some((id) => parseMacAddress(id) === expectedPort.macAddress)) return true
  if (actualPort)
    return mac !== undefined && snapshot.findLink(actual!, actualPort.interface)?.macAddress === mac
  // A MAC address or a free-text description neither confirms nor refutes a port name.
  const isName =
    !parseMacAddress(portName) && (row.peerPortId === portName || splitPortName(portName).number !== '')
  const isComparable = mac ? ids.some(parseMacAddress) : isName
  return isComparable ? false : `${name} identifies its port only as ${portName}`
}
