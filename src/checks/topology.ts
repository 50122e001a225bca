import { normalizeHostname } from '../base/text/net/hostname.ts'
import {
  isSamePortName,
  mayBeSameHost,
  parseMacAddress,
  splitPortName,
  stripDomain,
} from '../base/text/net/neighbor-identity.ts'
import type { NetworkState } from '../network/state/network-state.ts'
import { mayLagBehind } from '../network/state/sampling.ts'
import { queryWarnings } from '../protocol/messages/query-warnings.ts'
import { checkSpecs } from '../protocol/query/check-specs.ts'
import { type ExpectedCable, readCableOptions } from '../settings/blueprint/schema.ts'
import type { Row, StoredRow } from '../tables/core/table.ts'
import { linkTable } from '../tables/link/link.ts'
import { lldpTable } from '../tables/link/lldp.ts'
import { LINK_FAILURE_COLUMNS, LINK_SUMMARY_COUNTERS } from './engine/link-pairs.ts'
import {
  evaluateItems,
  type ItemResult,
  NOT_PROVIDED,
  toFinding,
  toPendingProblem,
} from './engine/row-tests.ts'
import type { CheckDefinition, CheckTest } from './engine/types.ts'

const LLDP_INTERVAL_MS = 30_000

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
    const listNames = createNameLister(cables ?? [])
    return {
      ...cablingTopologyCheck,
      tests: [createCablingTest(cables ?? [], listNames)],
      // A cable with no agent on either end is reported as unknown, under its first node.
      listExtraNodes: (hasAgent) =>
        (cables ?? [])
          .filter(
            (cable) =>
              !listEnds(cable)
                .flatMap(listNames)
                .some((name) => hasAgent(name)),
          )
          .map(([node]) => node),
      ...(cables ? {} : { missingInput: queryWarnings.create('no-blueprint') }),
    }
  },
}

/** Returns the cable as each of its ends sees it. */
function listEnds(cable: ExpectedCable): ExpectedCable[] {
  const [node, port, peer, peerPort, options = ''] = cable
  return [cable, [peer, peerPort, node, port, options]]
}

/** Lists the names under which to look for the agent of a cable's first node, best first. */
type NameLister = (end: ExpectedCable) => string[]

/** `hostnametype=hostname` ignores the domain, unless only the domain tells two nodes apart. */
function createNameLister(cables: readonly ExpectedCable[]): NameLister {
  const names = new Set(cables.flatMap(([node, , peer]) => [node, peer].map(normalizeHostname)))
  const byShortName = Map.groupBy(names, stripDomain)
  return (end) => {
    const [node] = end
    if (readCableOptions(end).hostnametype !== 'hostname') return [node]
    return byShortName.get(stripDomain(node))?.length === 1 ? [node, stripDomain(node)] : [node]
  }
}

function createCablingTest(cables: readonly ExpectedCable[], listNames: NameLister): CheckTest {
  return {
    name: 'Blueprint',
    needs: [lldpTable, linkTable],
    createEvaluator(snapshot) {
      const byHost = Map.groupBy(cables.flatMap(listEnds), (end) =>
        listNames(end)
          .map((name) => snapshot.resolveHost(name))
          .find((host) => host !== undefined),
      )
      return (hostname) => {
        return evaluateItems(byHost.get(hostname) ?? [], (end) => checkCable(snapshot, hostname, end))
      }
    },
  }
}

function checkCable(snapshot: NetworkState, hostname: string, end: ExpectedCable): ItemResult {
  const [, port, peer, peerPort] = end
  const about = { interface: port, peerHostname: peer, peerInterface: peerPort }
  const byDescription = readCableOptions(end).match_type === 'portdescr'
  const name =
    snapshot.peers.findNamedPort(hostname, port)?.interface ??
    (byDescription ? findDescribedPort(snapshot, hostname, end) : port)
  if (name === undefined)
    return toFinding({ unknown: `no interface is known by the name or description ${port}` }, about)
  const neighbors = snapshot.findRows(lldpTable, hostname, 'interface', name)
  const host = snapshot.resolveHost(peer)
  const matches = neighbors.map((neighbor) => matchNeighbor(snapshot, neighbor, end))
  if (matches.includes(true)) return undefined
  const doubt = matches.find((match) => typeof match === 'string')
  if (doubt) return toFinding({ unknown: doubt }, about)
  const [actual] = neighbors
  const [localLink] = snapshot.findRows(linkTable, hostname, 'interface', name)
  // A device reports a new link before its neighbor.
  const toProblem = (reason: string) =>
    localLink?.row.state === 'up' && mayLagBehind(snapshot, hostname, localLink.agentTime + LLDP_INTERVAL_MS)
      ? toPendingProblem(reason, hostname)
      : reason
  // A switch that passes LLDP frames on often sends none of its own.
  if (host === undefined && new Set(neighbors.map(({ row }) => row.peerHostname)).size > 1)
    if (!neighbors.some(({ row }) => mayBeSameHost(String(row.peerHostname), peer)))
      return toFinding({ unknown: `shared segment: ${peer} is not among the LLDP neighbors` }, about)
  if (actual) {
    const description = byDescription ? getPortDescription(actual.row) : undefined
    const detail = description === undefined ? '' : ` (port description "${description}")`
    const reason = `miscabled: connected to ${actual.row.peerHostname} ${actual.row.peerInterface}${detail}`
    return {
      ...toFinding(toProblem(reason), about),
      since: actual.agentTime,
      namedNodes: [String(actual.row.peerHostname)],
    }
  }
  // A peer without an agent or without current data may still be connected.
  const unknown = host === undefined ? 'no LLDP neighbor' : snapshot.explainStale([lldpTable], host)
  if (unknown) return toFinding({ unknown: host === undefined ? unknown : `${host}: ${unknown}` }, about)
  if (localLink?.row.state === 'up' && !snapshot.provides([lldpTable], host!)) return NOT_PROVIDED
  return {
    ...toFinding(toProblem('no LLDP neighbor'), about),
    ...(localLink && { since: localLink.agentTime }),
  }
}

/** Old stored rows have the description only in place of a port name, and otherwise yield undefined. */
function getPortDescription({ peerPortDescription, peerPortId, peerInterface }: Row): string | undefined {
  if (typeof peerPortDescription === 'string') return peerPortDescription.trim()
  return peerPortId && peerPortId !== peerInterface ? String(peerInterface) : undefined
}

/** Finds a local port from its description, which only the peer's LLDP table has. */
function findDescribedPort(snapshot: NetworkState, hostname: string, [, port, peer]: ExpectedCable) {
  const host = snapshot.resolveHost(peer)
  if (host === undefined) return undefined
  return (snapshot.rows(lldpTable, host) ?? [])
    .filter(({ row }) => getPortDescription(row) === port)
    .map(({ row }) => snapshot.resolvePeerPort(row, host))
    .find((found) => found?.hostname === hostname)?.interface
}

/** True if `match_hostname=fqdn` requires the neighbor to advertise exactly the name in the blueprint. */
function requiresFullName(end: ExpectedCable): boolean {
  const [node, , peer] = end
  const { match_hostname, hostnametype } = readCableOptions(end)
  // In `"a" -- "b.example.net"`, ptmd on b finds its own end only with hostnametype=fqdn.
  const isSeenByPtmd = hostnametype === 'fqdn' || !node.includes('.')
  return match_hostname === 'fqdn' && (peer.includes('.') || isSeenByPtmd)
}

/** Returns whether the neighbor is the expected port, or the reason why that is unknown. */
function matchNeighbor(
  snapshot: NetworkState,
  { hostname, row }: StoredRow,
  end: ExpectedCable,
): boolean | string {
  const { peers } = snapshot
  const [, , fullPeer, port] = end
  const { match_hostname, match_type } = readCableOptions(end)
  const name = String(row.peerHostname)
  const portName = String(row.peerInterface)
  if (requiresFullName(end) && normalizeHostname(name) !== normalizeHostname(fullPeer)) return false
  // With `match_hostname=hostname`, another domain is no mismatch, unless it makes it another agent.
  const ignoresDomain = match_hostname === 'hostname' && stripDomain(name) === stripDomain(fullPeer)
  const peer = ignoresDomain && snapshot.resolveHost(fullPeer) === undefined ? name : fullPeer
  const actual = peers.resolveHost(row)
  const expected = snapshot.resolveHost(peer)
  if (actual !== undefined && expected !== undefined) {
    if (actual !== expected) return false
  } else if (
    !ignoresDomain &&
    (!mayBeSameHost(name, peer) || (actual !== undefined && !mayBeSameHost(actual, peer)))
  )
    return false
  else if (peers.hosts.listCandidates(peer).length > 1) return peers.explainUnresolved(peer)
  else if (actual === undefined && peers.hosts.listCandidates(name).length > 1)
    return peers.explainUnresolved(name)

  if (match_type === 'portdescr') {
    const description = getPortDescription(row)
    if (description !== undefined) return description === port
    return `the agent on ${hostname} does not report port descriptions; upgrade it`
  }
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
  // Nor does the ifIndex that a device may send.
  if (actual !== undefined && snapshot.isPolled(actual) && /^\d+$/.test(portName))
    return `${name} identifies its port only as ${portName}`
  const isName =
    !parseMacAddress(portName) && (row.peerPortId === portName || splitPortName(portName).number !== '')
  const isComparable = mac ? ids.some(parseMacAddress) : isName
  return isComparable ? false : `${name} identifies its port only as ${portName}`
}
