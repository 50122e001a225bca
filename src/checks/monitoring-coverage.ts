import { pluralize } from '../base/text/format/plurals-and-periods.ts'
import { describeMissingTool } from '../protocol/agent/missing-tools.ts'
import { MISSING_TOOL_OBJECT } from '../protocol/alerts/diagnosis.ts'
import { queryWarnings } from '../protocol/messages/query-warnings.ts'
import { AWAITING_FIRST_POLL } from '../protocol/poller/poll-status.ts'
import { checkSpecs } from '../protocol/query/check-specs.ts'
import { getTableTitle, queryableTables } from '../tables/index.ts'
import { lldpTable } from '../tables/link/lldp.ts'
import { toInterfaceSubject } from './engine/link-pairs.ts'
import { evaluateRows, toFinding } from './engine/row-tests.ts'
import type { CheckDefinition, CheckListing, TestFinding } from './engine/types.ts'

/** The tables that checks and traces read. A list of all that a device lacks would be mostly Linux's. */
const MAIN_TABLES = [
  'link',
  'address',
  'route',
  'neighbor',
  'mac',
  'vlan',
  'lldp',
  'bgp',
  'ospf',
  'evpn',
  'clag',
]

const deviceListing: CheckListing = {
  name: 'polledDevices',
  title: 'Polled devices',
  columns: { hostname: 'Hostname', provided: 'Provided', notProvided: 'Not Provided' },
  isOptional: true,
  async list(snapshot, hostnames) {
    const rows = hostnames
      .filter((hostname) => snapshot.isPolled(hostname))
      .map((hostname) => {
        const provided = queryableTables.filter((table) => snapshot.provides([table], hostname))
        const missing = queryableTables.filter(
          (one) => !provided.includes(one) && MAIN_TABLES.includes(one.name),
        )
        const format = (some: typeof provided) =>
          [...new Set(some.map(({ name }) => getTableTitle(name)))].join(' ') || null
        // Until a device has answered, it is not known what it provides.
        const isKnown = Boolean(snapshot.getLastHeartbeat(hostname))
        return {
          hostname,
          provided: isKnown ? format(provided) : null,
          notProvided: isKnown ? format(missing) : null,
        }
      })
    return { rows, total: rows.length }
  },
}

function diagnoseMissingTool(table: string, reason: string): Pick<TestFinding, 'listParts'> {
  const title = describeMissingTool(reason)
  if (title === undefined) return {}
  // The subject is not the table's alone, so that a later failure of the table is a condition of its own.
  const subject = `${table} ${MISSING_TOOL_OBJECT}`
  return { listParts: () => [{ subject, diagnosis: { kind: 'other', object: MISSING_TOOL_OBJECT, title } }] }
}

/** Reports blind spots of the other checks: silent agents, unreadable tables, neighbors without agents. */
export const monitoringCoverageCheck: CheckDefinition = {
  line: checkSpecs.coverage,
  reads: [lldpTable],
  columns: { interface: 'Interface', table: 'Table' },
  summary: [
    ['Total Nodes', 'checkedNodeCount', 'nodes'],
    ['Nodes with Gaps', 'failedNodeCount', 'failedNodes'],
    ['Gaps', 'gapCount', 'failedItems'],
  ],
  hasDisjointTests: true,
  listing: deviceListing,
  listWarnings: ({ areProbesOff }) => (areProbesOff ? [queryWarnings.create('probes-off')] : []),
  tests: [
    {
      name: 'Agents Heard',
      needs: [],
      createEvaluator: (snapshot) => (hostname) => {
        const { status } = snapshot.getLiveness(hostname)!
        const since = snapshot.getLastHeartbeat(hostname)
        const reason = snapshot.describeLiveness(hostname)
        // As in `check agents`, a Waiting agent is not at fault.
        const problem = status === 'Rotten' ? reason : { unknown: reason }
        const finding = { ...toFinding(problem), ...(since ? { since } : {}) }
        return { checked: 1, findings: status === 'Fresh' ? [] : [finding] }
      },
    },
    {
      name: 'Tables Read',
      needs: [],
      createEvaluator: (snapshot) => (hostname) => {
        const findings: TestFinding[] = []
        const isFresh = snapshot.getLiveness(hostname)!.status === 'Fresh'
        // The first test reports a device that cannot be polled at all.
        if (!isFresh && snapshot.isPolled(hostname)) return { checked: 0, findings }
        for (const { table, reason, since, isGivenUp } of snapshot.listUnreadableTables(hostname)) {
          const problem = reason === AWAITING_FIRST_POLL ? { unknown: reason } : `cannot be read: ${reason}`
          // The alert about the node's limit names all tables that it has given up.
          const parts = isGivenUp ? { listParts: () => [] } : diagnoseMissingTool(table, reason)
          findings.push({ ...toFinding(problem, { table }), since, ...parts })
        }
        for (const [table, rows] of Object.entries(snapshot.getOmittedRows(hostname))) {
          const gap = `${pluralize(rows, 'row')} not collected`
          // An operator can raise an agent's limit, but cannot repair a vendor's entry.
          findings.push(toFinding(snapshot.isPolled(hostname) ? { unknown: gap } : gap, { table }))
        }
        // A healthy node may lack an optional program for good, so that must not keep the table's alert open.
        const unseen = snapshot.listUnseenParts(hostname).map(
          ({ table, reason }): TestFinding => ({
            ...toFinding({ unknown: `cannot be read: ${reason}`, isAdvisory: true }, { table }),
            isRemainder: true,
          }),
        )
        const checked = Math.max(Number(isFresh), findings.length) + unseen.length
        return { checked, findings: [...findings, ...unseen] }
      },
    },
    {
      name: 'Far Ends',
      needs: [],
      createEvaluator: (snapshot) => (hostname) =>
        evaluateRows(snapshot.rows(lldpTable, hostname) ?? [], toInterfaceSubject, ({ row }) => {
          const { peers } = snapshot
          return peers.resolveHost(row) ? undefined : peers.explainUnresolved(String(row.peerHostname))
        }),
    },
  ],
}
