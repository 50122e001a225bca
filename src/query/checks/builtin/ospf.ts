import { checkSpecs } from '../../../model/queries/check-specs.ts'
import type { Row } from '../../../tables/core/table.ts'
import { linkTable } from '../../../tables/link/link.ts'
import { lldpTable } from '../../../tables/link/lldp.ts'
import { ospfTable as table } from '../../../tables/routing/ospf.ts'
import { createUniquenessTest } from '../engine/consistency.ts'
import { createLinkTest, LINK_COLUMNS } from '../engine/link-pairs.ts'
import { type CheckDefinition, type CheckTest, evaluateRows } from '../engine/types.ts'

const toSubject = ({ interface: name }: Row) => ({ interface: String(name) })
/** Two that are not elected on a link with several routers stay so. */
const STABLE_STATES = ['Full', '2-Way']

/** What both ends of a cable have to be told alike, or they never meet. Of OSPFv3 the adjacency has to do. */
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
          // Without a designated router all stay at 2-Way, and no route is told.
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
