import type { FieldValue, Row, StoredRow, Table } from '../../../tables/core/table.ts'
import { linkTable } from '../../../tables/link/link.ts'
import { lldpTable } from '../../../tables/link/lldp.ts'
import type { CheckSnapshot } from './snapshot.ts'
import type { CheckDefinition, CheckTest, TestFinding } from './types.ts'

/** The columns of what is wrong with a cable. */
export const LINK_COLUMNS = [
  ['Interface', 'interface'],
  ['Peer Hostname', 'peerHostname'],
  ['Peer Interface', 'peerInterface'],
] as const

/** The first line of a check of cables. */
export const LINK_SUMMARY_FIELDS: CheckDefinition['summary'] = [
  ['Checked Nodes', 'checkedNodeCount', 'judgedNodes'],
  ['Checked Links', 'totalLinkCount', 'things'],
  ['Failed Nodes', 'failedNodeCount', 'failedNodes'],
  ['Failed Links', 'failedLinkCount', 'failedThings'],
  ['Unverified Links', 'unverifiedLinkCount', 'unknownThings'],
]

/** Whether an interface has a cable, or several. */
export const isCabledPort = ({ row }: StoredRow) => ['bond', 'eth', 'swp'].includes(String(row.type))

/** What is compared at both ends of a cable. */
interface LinkComparison {
  readonly name: string
  /** Has what is compared, and the field `interface`. */
  readonly table: Table
  /** Whether it is that of the bond, where the interface is a member of one. */
  readonly useBond?: true
  /** Other tables that it looks into, for what an interface itself does not tell. */
  readonly extraTables?: readonly Table[]
  /** A field without which nothing is compared: where this end alone tells it, the cable is unknown. */
  readonly requiredField?: string
  /** Which of several rows of one interface counts. */
  matches?(row: Row): boolean
  /**
   * What is wrong, in a few words; undefined: nothing is, or it does not concern this cable. An interface
   * that is not in the table, such as a virtual one among the ports, has no fields.
   * @param hosts of whom the rows are, this end first
   */
  findMismatch(
    local: Row,
    remote: Row,
    snapshot: CheckSnapshot,
    hosts: readonly [string, string],
  ): string | undefined
}

/** What the table has of an interface that is not in it. */
const NO_ROW: Pick<StoredRow, 'row' | 'agentTime'> = { row: {}, agentTime: 0 }

/**
 * A test that compares both ends of each cable, by who LLDP says is there. A cable whose far end has no agent
 * is unknown; where nobody is heard, or the table has nothing of this end, there is nothing to compare.
 */
export function createLinkTest(comparison: LinkComparison): CheckTest {
  return {
    name: comparison.name,
    needs: [lldpTable, ...listTables(comparison)],
    createEvaluator: (snapshot) => (hostname) => {
      const neighbors = (snapshot.rows(lldpTable, hostname) ?? []).filter(
        ({ row }) => findLinkEnd(snapshot, comparison, hostname, String(row.interface)) !== NO_ROW,
      )
      const findings = neighbors.flatMap((neighbor) => evaluateLink(snapshot, comparison, neighbor) ?? [])
      return { checked: neighbors.length, findings }
    },
  }
}

const listTables = ({ table, extraTables = [] }: LinkComparison) => [linkTable, table, ...extraTables]

function evaluateLink(
  snapshot: CheckSnapshot,
  comparison: LinkComparison,
  { hostname, row }: StoredRow,
): TestFinding | undefined {
  const about = {
    interface: String(row.interface),
    peerHostname: String(row.peerHostname),
    peerInterface: String(row.peerInterface),
  }
  const unknown = (reason: string): TestFinding => ({ verdict: 'unknown', about, reason })
  const peer = snapshot.resolveHost(about.peerHostname)
  if (peer === undefined) return unknown(`${about.peerHostname} has no agent`)
  const missing = listTables(comparison).find((table) => !snapshot.rows(table, peer))
  if (missing) return unknown(`${peer}: ${snapshot.explainUnknown(missing, peer)}`)
  const local = findLinkEnd(snapshot, comparison, hostname, about.interface)
  const remote = findLinkEnd(snapshot, comparison, peer, about.peerInterface)
  if (!local) return unknown(`${hostname} has no interface ${about.interface}`)
  if (!remote) return unknown(`${peer} has no interface ${about.peerInterface}`)
  const { requiredField } = comparison
  if (
    requiredField !== undefined &&
    typeof local.row[requiredField] === 'string' &&
    typeof remote.row[requiredField] !== 'string'
  )
    return unknown(`${peer} reports no ${requiredField} for ${about.peerInterface}`)
  const reason = comparison.findMismatch(local.row, remote.row, snapshot, [hostname, peer])
  if (reason === undefined) return undefined
  return { verdict: 'failed', about, reason, since: Math.max(local.agentTime, remote.agentTime) }
}

/**
 * What the table has of one end; LLDP names the far one by its interface, or by the MAC address of that.
 * undefined: the host has no such interface.
 */
function findLinkEnd(
  snapshot: CheckSnapshot,
  { table, useBond, matches = () => true }: LinkComparison,
  hostname: string,
  name: string,
): Pick<StoredRow, 'row' | 'agentTime'> | undefined {
  const findLinks = (field: string, value: FieldValue | undefined) =>
    snapshot.findRows(linkTable, hostname, field, value)
  const port = findLinks('interface', name)[0] ?? findLinks('macAddress', name)[0]
  if (!port) return undefined
  const [master] = findLinks('interface', port.row.master)
  const end = useBond && master?.row.type === 'bond' ? master : port
  const rows = snapshot.findRows(table, hostname, 'interface', end.row.interface)
  return rows.find(({ row }) => matches(row)) ?? NO_ROW
}
