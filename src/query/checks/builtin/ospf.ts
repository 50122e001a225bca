import { checkSpecs } from '../../../model/queries/check-specs.ts'
import type { Row } from '../../../tables/core/table.ts'
import { linkTable } from '../../../tables/link/link.ts'
import { lldpTable } from '../../../tables/link/lldp.ts'
import { ospfTable as table } from '../../../tables/routing/ospf.ts'
import { createUniquenessTest } from '../engine/consistency.ts'
import { createLinkTest, LINK_COLUMNS } from '../engine/link-pairs.ts'
import { type CheckDefinition, type CheckTest, evaluateRows } from '../engine/types.ts'

const toSubject = ({ interface: name }: Row) => ({ interface: String(name) })
/** On a multi-access network, routers that are neither DR nor BDR stay at 2-Way. */
const STABLE_STATES = ['Full', '2-Way']

/**
 * Creates a test of a parameter that must match for an adjacency to form. OSPFv3 is covered only by the
 * adjacency test.
 */
function createMatchTest(name: string, field: string): CheckTest {
  return createLinkTest({
    name,
    table,
    matches: ({ daemon }) => !String(daemon).endsWith('ospf6d'),
    findMismatch(localRow, remoteRow) {
      const [local, remote] = [localRow[field] ?? null, remoteRow[field] ?? null]
      if (local === null || remote === null || local === remote) return undefined
      return `${name} mismatch (${local}, ${remote})`
    },
  })
}

export const ospfCheck: CheckDefinition = {
  line: checkSpecs.ospf,
  reads: [table, lldpTable, linkTable],
  columns: LINK_COLUMNS,
  summary: [
    ['Total Nodes', 'checkedNodeCount', 'nodes'],
    ['Failed Nodes', 'failedNodeCount', 'failedNodes'],
    ['Unknown Nodes', 'unknownNodeCount', 'unknownNodes'],
    ['Total Adjacencies', 'totalSessionCount', 'things'],
    ['Failed Adjacencies', 'failedSessionCount', 'failedThings'],
  ],
  tests: [
    {
      name: 'Adjacency',
      needs: [table],
      createEvaluator: (snapshot) => (hostname) => {
        const rows = snapshot.rows(table, hostname) ?? []
        const active = rows.filter(({ row }) => row.type !== 'Loopback' && row.passive !== true)
        return evaluateRows(active, ({ row }) => {
          const states = Array.isArray(row.neighborStates) ? row.neighborStates : []
          // Without a designated router, all neighbors stay at 2-Way and exchange no routes.
          if (states.includes('Full') && states.every((state) => STABLE_STATES.includes(state)))
            return undefined
          return { verdict: 'failed', about: toSubject(row), reason: String(row.state) }
        })
      },
    },
    createUniquenessTest({
      name: 'Router ID',
      table,
      toKey: ({ routerId }) => (routerId === null ? undefined : String(routerId)),
      toSubject,
    }),
    createMatchTest('Hello interval', 'helloInterval'),
    createMatchTest('Dead interval', 'deadInterval'),
    createMatchTest('Area', 'area'),
    createMatchTest('Network type', 'type'),
    createMatchTest('MTU', 'mtu'),
  ],
}
