import { queryWarnings } from '../../../model/messages/warnings.ts'
import { checkSpecs } from '../../../model/queries/check-specs.ts'
import type { StoredRow } from '../../../tables/core/table.ts'
import { linkTable } from '../../../tables/link/link.ts'
import { lldpTable } from '../../../tables/link/lldp.ts'
import type { ExpectedCable } from '../../../text/net/cable.ts'
import { normalizeHostname } from '../../../text/net/hostname.ts'
import { ENDS, LINKS_COUNTED } from '../engine/link-pairs.ts'
import type { Evidence } from '../engine/snapshot.ts'
import type { Check, Finding, Test } from '../engine/types.ts'

/** Whether the cables are where the blueprint of the operators has them, by what LLDP hears. */
export const topology: Check = {
  line: checkSpecs.topology,
  reads: [lldpTable, linkTable],
  columns: ENDS,
  summary: LINKS_COUNTED,
  tests: [],
  async prepared({ blueprint }) {
    const cables = await blueprint()
    return {
      ...topology,
      tests: [cabling(cables ?? [])],
      nodes: (hasAgent) => cables?.flatMap((cable) => nodesUnseen(cable, hasAgent)) ?? [],
      ...(cables ? {} : { lacks: queryWarnings.create('no-blueprint') }),
    }
  },
}

/** Of a cable between two nodes without an agent nothing is known. */
function nodesUnseen([node, , peer]: ExpectedCable, hasAgent: (name: string) => boolean): string[] {
  return hasAgent(node) || hasAgent(peer) ? [] : [node]
}

function cabling(cables: readonly ExpectedCable[]): Test {
  return {
    name: 'Blueprint',
    needs: [lldpTable, linkTable],
    judge(evidence) {
      const ends = cables.flatMap(([node, port, peer, peerPort]): ExpectedCable[] => [
        [node, port, peer, peerPort],
        [peer, peerPort, node, port],
      ])
      const byHost = Map.groupBy(ends, ([node]) => evidence.hostCalled(node))
      return (hostname) => {
        const own = byHost.get(hostname) ?? []
        return { of: own.length, findings: own.flatMap((end) => wrongWith(evidence, hostname, end) ?? []) }
      }
    },
  }
}

function wrongWith(
  evidence: Evidence,
  hostname: string,
  [, port, peer, peerPort]: ExpectedCable,
): Finding | undefined {
  const heard = (evidence.rows(lldpTable, hostname) ?? []).filter(({ row }) =>
    isPort(evidence, hostname, port, String(row.interface)),
  )
  const about = { interface: port, peerHostname: peer, peerInterface: peerPort }
  const host = evidence.hostCalled(peer)
  if (heard.some((one) => isEnd(evidence, one, peer, peerPort))) return undefined
  const [other] = heard
  if (other) {
    const { peerHostname, peerInterface } = other.row
    return {
      verdict: 'failed',
      about,
      reason: `it leads to ${peerHostname} ${peerInterface}`,
      since: other.agentTime,
    }
  }
  // Who does not speak LLDP, or is not heard, may well be there.
  if (host === undefined) return { verdict: 'unknown', about, reason: 'nobody is heard there by LLDP' }
  if (!evidence.rows(lldpTable, host))
    return { verdict: 'unknown', about, reason: `${host}: ${evidence.whyUnknown(lldpTable, host)}` }
  const [own] = evidence.rowsWith(linkTable, hostname, 'interface', port)
  return {
    verdict: 'failed',
    about,
    reason: 'nobody is heard there by LLDP',
    ...(own && { since: own.agentTime }),
  }
}

/** Whether a neighbour is this interface of this node: LLDP may name it with a domain, or by its MAC. */
function isEnd(evidence: Evidence, { row }: StoredRow, peer: string, port: string): boolean {
  const said = String(row.peerHostname)
  const host = evidence.hostCalled(said)
  const isHost = host === undefined ? shortOf(said) === shortOf(peer) : host === evidence.hostCalled(peer)
  return isHost && isPort(evidence, host ?? said, port, String(row.peerInterface))
}

/** Whether two names are of one interface: either may be its MAC address. */
function isPort(evidence: Evidence, hostname: string, one: string, other: string): boolean {
  if (one.toLowerCase() === other.toLowerCase()) return true
  // Not one's against the other's: the members of a bond have the same.
  const hasAddress = (name: string, address: string) =>
    evidence.rowsWith(linkTable, hostname, 'interface', name)[0]?.row.macAddress === address.toLowerCase()
  return hasAddress(one, other) || hasAddress(other, one)
}

const shortOf = (name: string) => normalizeHostname(name).split('.')[0]
