import { checkSpecs } from '../../../model/queries/check-specs.ts'
import type { Row } from '../../../tables/core/table.ts'
import { linkTable } from '../../../tables/link/link.ts'
import { lldpTable } from '../../../tables/link/lldp.ts'
import { ospfTable as table } from '../../../tables/routing/ospf.ts'
import { notShared } from '../engine/consistency.ts'
import { compareEnds, ENDS } from '../engine/link-pairs.ts'
import { type Check, judgeRows, type Test } from '../engine/types.ts'

const about = ({ interface: name }: Row) => ({ interface: String(name) })
/** Two that are not elected on a link with several routers stay so. */
const MET = ['Full', '2-Way']

/** What both ends of a cable have to be told alike, or they never meet. Of OSPFv3 the adjacency has to do. */
function same(name: string, field: string): Test {
  return compareEnds({
    name,
    table,
    fits: ({ daemon }) => !String(daemon).endsWith('ospf6d'),
    differs(here, there) {
      const [ours, theirs] = [here[field] ?? null, there[field] ?? null]
      if (ours === null || theirs === null || ours === theirs) return undefined
      return `${name} mismatch (${ours}, ${theirs})`
    },
  })
}

export const ospf: Check = {
  line: checkSpecs.ospf,
  reads: [table, lldpTable, linkTable],
  columns: ENDS,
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
      judge: (evidence) => (hostname) => {
        const rows = evidence.rows(table, hostname) ?? []
        const speaking = rows.filter(({ row }) => row.type !== 'Loopback' && row.passive !== true)
        return judgeRows(speaking, ({ row }) => {
          const states = Array.isArray(row.neighborStates) ? row.neighborStates : []
          // Without a designated router all stay at 2-Way, and no route is told.
          if (states.includes('Full') && states.every((state) => MET.includes(state))) return undefined
          return { verdict: 'failed', about: about(row), reason: String(row.state) }
        })
      },
    },
    notShared({
      name: 'Router ID',
      table,
      of: ({ routerId }) => (routerId === null ? undefined : String(routerId)),
      about,
    }),
    same('Hello interval', 'helloInterval'),
    same('Dead interval', 'deadInterval'),
    same('Area', 'area'),
    same('Network type', 'type'),
    same('MTU', 'mtu'),
  ],
}
