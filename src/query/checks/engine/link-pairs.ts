import type { FieldValue, Row, StoredRow, Table } from '../../../tables/core/table.ts'
import { linkTable } from '../../../tables/link/link.ts'
import { lldpTable } from '../../../tables/link/lldp.ts'
import type { Evidence } from './snapshot.ts'
import type { Check, Finding, Test } from './types.ts'

/** The columns of what is wrong with a cable. */
export const ENDS = [
  ['Interface', 'interface'],
  ['Peer Hostname', 'peerHostname'],
  ['Peer Interface', 'peerInterface'],
] as const

/** The first line of a check of cables. */
export const LINKS_COUNTED: Check['summary'] = [
  ['Checked Nodes', 'checkedNodeCount', 'judgedNodes'],
  ['Checked Links', 'totalLinkCount', 'things'],
  ['Failed Nodes', 'failedNodeCount', 'failedNodes'],
  ['Failed Links', 'failedLinkCount', 'failedThings'],
  ['Unverified Links', 'unverifiedLinkCount', 'unknownThings'],
]

/** Whether an interface has a cable, or several. */
export const isPort = ({ row }: StoredRow) => ['bond', 'eth', 'swp'].includes(String(row.type))

/** What is compared at both ends of a cable. */
interface Comparison {
  readonly name: string
  /** Has what is compared, and the field `interface`. */
  readonly table: Table
  /** Whether it is that of the bond, where the interface is a member of one. */
  readonly ofBond?: true
  /** Other tables that it looks into, for what an interface itself does not tell. */
  readonly also?: readonly Table[]
  /** A field without which nothing is compared: where this end alone tells it, the cable is unknown. */
  readonly told?: string
  /** Which of several rows of one interface counts. */
  fits?(row: Row): boolean
  /**
   * What is wrong, in a few words; undefined: nothing is, or it does not concern this cable. An interface
   * that is not in the table, such as a virtual one among the ports, has no fields.
   * @param hosts of whom the rows are, this end first
   */
  differs(here: Row, there: Row, evidence: Evidence, hosts: readonly [string, string]): string | undefined
}

/** What the table has of an interface that is not in it. */
const NO_ROW: Pick<StoredRow, 'row' | 'agentTime'> = { row: {}, agentTime: 0 }

/**
 * A test that compares both ends of each cable, by who LLDP says is there. A cable whose far end has no agent
 * is unknown; where nobody is heard, or the table has nothing of this end, there is nothing to compare.
 */
export function compareEnds(comparison: Comparison): Test {
  return {
    name: comparison.name,
    needs: [lldpTable, ...tablesOf(comparison)],
    judge: (evidence) => (hostname) => {
      const neighbours = (evidence.rows(lldpTable, hostname) ?? []).filter(
        ({ row }) => endOf(evidence, comparison, hostname, String(row.interface)) !== NO_ROW,
      )
      const findings = neighbours.flatMap((neighbour) => judgeCable(evidence, comparison, neighbour) ?? [])
      return { of: neighbours.length, findings }
    },
  }
}

const tablesOf = ({ table, also = [] }: Comparison) => [linkTable, table, ...also]

function judgeCable(
  evidence: Evidence,
  comparison: Comparison,
  { hostname, row }: StoredRow,
): Finding | undefined {
  const about = {
    interface: String(row.interface),
    peerHostname: String(row.peerHostname),
    peerInterface: String(row.peerInterface),
  }
  const unknown = (reason: string): Finding => ({ verdict: 'unknown', about, reason })
  const peer = evidence.hostCalled(about.peerHostname)
  if (peer === undefined) return unknown(`${about.peerHostname} has no agent`)
  const missing = tablesOf(comparison).find((table) => !evidence.rows(table, peer))
  if (missing) return unknown(`${peer}: ${evidence.whyUnknown(missing, peer)}`)
  const here = endOf(evidence, comparison, hostname, about.interface)
  const there = endOf(evidence, comparison, peer, about.peerInterface)
  if (!here) return unknown(`${hostname} has no interface ${about.interface}`)
  if (!there) return unknown(`${peer} has no interface ${about.peerInterface}`)
  const { told } = comparison
  if (told !== undefined && typeof here.row[told] === 'string' && typeof there.row[told] !== 'string')
    return unknown(`${peer} tells no ${told} of ${about.peerInterface}`)
  const reason = comparison.differs(here.row, there.row, evidence, [hostname, peer])
  if (reason === undefined) return undefined
  return { verdict: 'failed', about, reason, since: Math.max(here.agentTime, there.agentTime) }
}

/**
 * What the table has of one end; LLDP names the far one by its interface, or by the MAC address of that.
 * undefined: the host has no such interface.
 */
function endOf(
  evidence: Evidence,
  { table, ofBond, fits = () => true }: Comparison,
  hostname: string,
  name: string,
): Pick<StoredRow, 'row' | 'agentTime'> | undefined {
  const called = (field: string, value: FieldValue | undefined) =>
    evidence.rowsWith(linkTable, hostname, field, value)
  const own = called('interface', name)[0] ?? called('macAddress', name)[0]
  if (!own) return undefined
  const [master] = called('interface', own.row.master)
  const end = ofBond && master?.row.type === 'bond' ? master : own
  const rows = evidence.rowsWith(table, hostname, 'interface', end.row.interface)
  return rows.find(({ row }) => fits(row)) ?? NO_ROW
}
