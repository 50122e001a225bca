import type { FieldValue, Row, StoredRow, Table } from '../../../tables/core/table.ts'
import { linkTable } from '../../../tables/link/link.ts'
import { lldpTable } from '../../../tables/link/lldp.ts'
import type { CheckSnapshot } from './snapshot.ts'
import type { CheckDefinition, CheckTest, TestFinding } from './types.ts'

export const LINK_COLUMNS = [
  ['Interface', 'interface'],
  ['Peer Hostname', 'peerHostname'],
  ['Peer Interface', 'peerInterface'],
] as const

export const LINK_SUMMARY_FIELDS: CheckDefinition['summary'] = [
  ['Checked Nodes', 'checkedNodeCount', 'judgedNodes'],
  ['Checked Links', 'totalLinkCount', 'things'],
  ['Failed Nodes', 'failedNodeCount', 'failedNodes'],
  ['Failed Links', 'failedLinkCount', 'failedThings'],
  ['Unverified Links', 'unverifiedLinkCount', 'unknownThings'],
]

/** True for physical ports and bonds. */
export const isCabledPort = ({ row }: StoredRow) => ['bond', 'eth', 'swp'].includes(String(row.type))

/** Describes a comparison of the two ends of a link. */
interface LinkComparison {
  readonly name: string
  /** The table to compare. It must have an `interface` field. */
  readonly table: Table
  /** Compare the bond instead of its member port. */
  readonly useBond?: true
  /** Further tables that `findMismatch` reads. */
  readonly extraTables?: readonly Table[]
  /** If only the local end reports this field, the link is unknown. */
  readonly requiredField?: string
  /** Selects the row to compare if an interface has several. */
  matches?(row: Row): boolean
  /**
   * Returns the reason for a failure, if any. An interface without a row in the table, such as a virtual one
   * in `port`, is passed as an empty row.
   * @param hosts the local and the remote hostname
   */
  findMismatch(
    local: Row,
    remote: Row,
    snapshot: CheckSnapshot,
    hosts: readonly [string, string],
  ): string | undefined
}

const NO_ROW: Pick<StoredRow, 'row' | 'agentTime'> = { row: {}, agentTime: 0 }

/**
 * Creates a test that compares both ends of each link found by LLDP. A link whose peer has no agent is
 * unknown. Ports without a neighbor, or without a row in the table, are skipped.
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
 * Returns the row for one end of a link; undefined if the host has no such interface. LLDP identifies a
 * remote port by name or by MAC address.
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
