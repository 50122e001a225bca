import type { Row } from '../src/tables/core/table.ts'
import type { Clos } from './clos.ts'
import type { RowChange, RowWriter } from './row-writer.ts'

/** Changes one row, or deletes it. */
type RowEdit = readonly [hostname: string, table: string, row: Row, change: Row | undefined]

export interface Fault {
  readonly label: string
  /** Recognizes its condition. */
  readonly message: RegExp
  /** Other conditions come before it. */
  readonly hasEarlySymptoms?: true
  listEdits(clos: Clos, leaf: number): readonly RowEdit[]
}

const toRouteKey = (vrf: string, prefix: string): Row => ({ vrf, prefix, type: 'unicast', metric: 20 })

export const FAULTS: readonly Fault[] = [
  {
    label: 'BGP session down',
    message: /BGP session/,
    listEdits: ({ leaves }, leaf) => [
      [leaves[leaf]!.name, 'bgp', { vrf: 'default', peerName: 'swp51' }, { state: 'failed' }],
    ],
  },
  {
    label: 'MTU mismatch',
    message: /MTU/,
    listEdits: ({ leaves }, leaf) => [[leaves[leaf]!.name, 'link', { interface: 'swp52' }, { mtu: 1500 }]],
  },
  {
    label: 'missing route',
    message: /no route to 10.0.3.232/,
    listEdits: ({ leaves }, leaf) => [
      [leaves[leaf]!.name, 'route', toRouteKey('default', '10.0.3.232/32'), undefined],
    ],
  },
  {
    label: 'default route lost everywhere',
    message: /default route/,
    listEdits: ({ leaves }) =>
      leaves.map(({ name }) => [name, 'route', toRouteKey('red', '0.0.0.0/0'), undefined]),
  },
  {
    // Its agent is still Fresh. The condition that counts is the one for its traffic, which comes last.
    label: 'dead switch',
    hasEarlySymptoms: true,
    message: /not advertised, or filtered/,
    listEdits(clos, leaf) {
      const { loopback, spines } = clos.describeLeaf(leaf)
      const subnet = clos.getHostAddress(leaf).replace(/1$/, '0/24')
      const others = (hostnames: readonly string[]) =>
        hostnames.filter((name) => name !== clos.leaves[leaf]!.name)
      return [
        ...spines.flatMap(([spine, port]): RowEdit[] => [
          [spine, 'link', { interface: port }, { state: 'down' }],
          [spine, 'bgp', { vrf: 'default', peerName: port }, { state: 'failed' }],
        ]),
        ...others(clos.hostnames).map(
          (name): RowEdit => [name, 'route', toRouteKey('default', `${loopback}/32`), undefined],
        ),
        ...others(clos.leaves.map(({ name }) => name)).map(
          (name): RowEdit => [name, 'route', toRouteKey('red', subnet), undefined],
        ),
      ]
    },
  },
]

export function readFaultChanges(writer: RowWriter, edits: readonly RowEdit[]): Promise<RowChange[]> {
  return Promise.all(
    edits.map(async ([hostname, table, key, change]) => {
      const healthy = await writer.find(hostname, table, key)
      return { hostname, table, healthy, broken: change && { ...healthy, ...change } }
    }),
  )
}
