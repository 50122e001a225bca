import { naturalCompare } from '../../text/format/natural-sort.ts'
import { column, hostname, lastChanged } from '../core/columns.ts'
import { distinct } from '../core/dedupe.ts'
import { changed, teller, told, truncatePrintable } from '../core/event-builder.ts'
import { THEN } from '../core/filters.ts'
import { type Item, itemsOf, numberOf, textOf } from '../core/json.ts'
import { EVERY_OTHER, scriptSource } from '../core/script.ts'
import type { Change, Column, Happening, Row, Table } from '../core/table.ts'
import { type Interface, interfaceSource, interfacesOf } from '../link/ip-link.ts'

/**
 * The bridges of mstpd, which speaks RSTP and MSTP in the kernel's place. The kernel then knows the states of
 * the ports and nothing of the tree. That mstpd does not answer is a failure where a bridge is left to it:
 * `stp_state` is 2 then. It is asked for those alone: any other, such as docker0, makes it fail.
 */
const mstpSource = scriptSource(
  'mstpctl',
  `command -v mstpctl >/dev/null || exit 0
left=$(grep -lsx 2 /sys/class/net/*/bridge/stp_state | cut -d/ -f5)
mstpctl -f json showbridge $left || [ -z "$left" ]`,
  { ...EVERY_OTHER, triggers: ['link'] },
)
const keys = ['bridge']

const root: Column = {
  head: 'Root',
  cell: ({ row }) =>
    row.rootId !== null && row.rootId === row.bridgeId ? 'this bridge' : String(row.rootId ?? '-'),
}

/**
 * Bridges that take part in a spanning tree: where its root is, and which ports are blocked, or not
 * forwarding yet. Ports without a carrier are in neither list. `topologyChanges` is counted by mstpd alone.
 */
export const stp: Table = {
  name: 'stp',
  sources: [interfaceSource, mstpSource],
  fields: [
    ...['bridge', 'protocol', 'bridgeId', 'rootId', 'rootPort', 'rootCost', 'forwarding', 'blocked'],
    'topologyChanges',
  ],
  types: { integer: ['rootCost', 'topologyChanges'], list: ['forwarding', 'blocked'] },
  keys,
  parse: ([interfaces, mstp]) =>
    interfaces === undefined ? [] : distinct(keys, stpRows(interfacesOf(interfaces), mstp ?? '')),
  shows: [
    {
      name: 'stp-topology',
      usage: `show stp topology ${THEN} [count] [json]`,
      summary: 'spanning trees: the root of each bridge, the way to it, and the ports that are blocked',
      columns: [
        hostname,
        column('Bridge', 'bridge'),
        column('Protocol', 'protocol', '-'),
        root,
        column('Root Port', 'rootPort', '-'),
        column('Forwarding', 'forwarding', '-'),
        column('Blocked', 'blocked', '-'),
        lastChanged,
      ],
    },
  ],
  happening,
}

function stpRows(interfaces: readonly Interface[], output: string): Row[] {
  const trees = new Map(
    (output.trim() ? itemsOf(output, mstpSource.argv, ['bridge']) : []).map((one) => [one.bridge, one]),
  )
  return interfaces
    .filter(({ kind, data }) => kind === 'bridge' && (numberOf(data, 'stp_state') ?? 0) !== 0)
    .map(({ name, data }) => {
      const ports = interfaces.filter((one) => one.master === name && one.masterKind !== 'vrf')
      const namesOf = (fits: (state: string | undefined) => boolean) =>
        ports
          .filter(({ port }) => fits(textOf(port, 'state')))
          .map((one) => one.name)
          .sort(naturalCompare)
      return {
        bridge: name,
        ...(numberOf(data, 'stp_state') === 1 ? treeOfKernel(data, ports) : treeOfMstpd(trees.get(name))),
        forwarding: namesOf((state) => state === 'forwarding'),
        blocked: namesOf((state) => state !== undefined && state !== 'forwarding' && state !== 'disabled'),
        topologyChanges: countIn(trees.get(name), 'topology-change-count'),
      }
    })
}

/**
 * The root is what the port towards it says: iproute2 before 6.6 prints a bridge's own identity as that of
 * the root.
 */
function treeOfKernel(data: Item, ports: readonly Interface[]): Row {
  const number = numberOf(data, 'root_port') ?? 0
  const port = ports.find((one) => number !== 0 && Number(textOf(one.port, 'no')) === number)
  const own = identityOf(textOf(data, 'bridge_id'))
  return {
    protocol: 'stp',
    bridgeId: own,
    rootId: number === 0 ? own : identityOf(port && textOf(port.port, 'root_id')),
    rootPort: port?.name ?? null,
    rootCost: numberOf(data, 'root_path_cost') ?? null,
  }
}

function treeOfMstpd(tree: Item = {}): Row {
  return {
    protocol: textOf(tree, 'force-protocol-version') ?? null,
    bridgeId: identityOf(textOf(tree, 'bridge-id')),
    rootId: identityOf(textOf(tree, 'designated-root')),
    // `swp1 (#1)`
    rootPort: textOf(tree, 'root-port')?.split(' ')[0] || null,
    rootCost: countIn(tree, 'path-cost'),
  }
}

/** mstpd puts its numbers between quotes. */
function countIn(tree: Item = {}, field: string): number | null {
  const text = textOf(tree, field)
  return text !== undefined && /^\d+$/.test(text) ? Number(text) : (numberOf(tree, field) ?? null)
}

/**
 * A bridge's identity as `bridge` writes it, `8000.02:00:00:00:00:01`, from the kernel's `8000.2:0:0:0:0:1`
 * or mstpd's `8.000.02:00:00:00:00:01`.
 */
function identityOf(text: string | undefined): string | null {
  const parts = /^([\da-f])\.?([\da-f]{3})\.([\da-f:]+)$/i.exec(text ?? '')
  if (!parts) return null
  const address = parts[3]!.split(':').map((byte) => byte.padStart(2, '0'))
  return `${parts[1]}${parts[2]}.${address.join(':')}`.toLowerCase()
}

function happening(change: Change): Happening | undefined {
  const bridge = told(change.after, 'bridge')
  if (bridge === undefined) return undefined
  const tell = teller('STP', `STP: ${truncatePrintable(change.hostname)} ${bridge}`, bridge)
  const [to, port, way] = [
    changed(change, 'rootId'),
    told(change.after, 'rootPort'),
    changed(change, 'rootPort'),
  ]
  if (to) {
    const now =
      told(change.after, 'bridgeId') === to.to ? 'this bridge' : `${to.to}${port ? ` by ${port}` : ''}`
    return tell('WARNING', `the root of the spanning tree changed from ${to.from} to ${now}`)
  }
  if (way)
    return tell('WARNING', `the way to the root of the spanning tree changed from ${way.from} to ${way.to}`)
  return changed(change, 'topologyChanges') && tell('INFO', 'the topology of the spanning tree changed')
}
