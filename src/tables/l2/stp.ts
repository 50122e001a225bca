import { naturalCompare } from '../../text/format/natural-sort.ts'
import { fieldColumn, hostnameColumn, lastChangedColumn } from '../core/columns.ts'
import { uniqueRows } from '../core/dedupe.ts'
import { createEventBuilder, fieldChange, fieldText, truncatePrintable } from '../core/event-builder.ts'
import { TIME_ARGS_USAGE } from '../core/filters.ts'
import { getNumber, getString, type JsonObject, parseJsonObjects } from '../core/json.ts'
import { EVERY_SECOND_POLL, scriptSource } from '../core/script.ts'
import type { Column, EventDraft, Row, Table, TableChange } from '../core/table.ts'
import { interfaceSource, type LinuxInterface, parseInterfaces } from '../link/ip-link.ts'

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
  { ...EVERY_SECOND_POLL, triggers: ['link'] },
)
const keys = ['bridge']

const root: Column = {
  header: 'Root',
  cell: ({ row }) =>
    row.rootId !== null && row.rootId === row.bridgeId ? 'this bridge' : String(row.rootId ?? '-'),
}

/**
 * Bridges that take part in a spanning tree: where its root is, and which ports are blocked, or not
 * forwarding yet. Ports without a carrier are in neither list. `topologyChanges` is counted by mstpd alone.
 */
export const stpTable: Table = {
  name: 'stp',
  sources: [interfaceSource, mstpSource],
  fields: [
    ...['bridge', 'protocol', 'bridgeId', 'rootId', 'rootPort', 'rootCost', 'forwarding', 'blocked'],
    'topologyChanges',
  ],
  types: { integer: ['rootCost', 'topologyChanges'], list: ['forwarding', 'blocked'] },
  keys,
  parse: ([interfaces, mstp]) =>
    interfaces === undefined ? [] : uniqueRows(keys, stpRows(parseInterfaces(interfaces), mstp ?? '')),
  shows: [
    {
      name: 'stp-topology',
      usage: `show stp topology ${TIME_ARGS_USAGE} [count] [json]`,
      summary: 'spanning tree root, root port and blocked ports of each bridge',
      columns: [
        hostnameColumn,
        fieldColumn('Bridge', 'bridge'),
        fieldColumn('Protocol', 'protocol', '-'),
        root,
        fieldColumn('Root Port', 'rootPort', '-'),
        fieldColumn('Forwarding', 'forwarding', '-'),
        fieldColumn('Blocked', 'blocked', '-'),
        lastChangedColumn,
      ],
    },
  ],
  toEvent: happening,
}

function stpRows(interfaces: readonly LinuxInterface[], output: string): Row[] {
  const trees = new Map(
    (output.trim() ? parseJsonObjects(output, mstpSource.argv, ['bridge']) : []).map((one) => [
      one.bridge,
      one,
    ]),
  )
  return interfaces
    .filter(({ kind, data }) => kind === 'bridge' && (getNumber(data, 'stp_state') ?? 0) !== 0)
    .map(({ name, data }) => {
      const ports = interfaces.filter((one) => one.master === name && one.masterKind !== 'vrf')
      const namesOf = (fits: (state: string | undefined) => boolean) =>
        ports
          .filter(({ port }) => fits(getString(port, 'state')))
          .map((one) => one.name)
          .sort(naturalCompare)
      return {
        bridge: name,
        ...(getNumber(data, 'stp_state') === 1 ? treeOfKernel(data, ports) : treeOfMstpd(trees.get(name))),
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
function treeOfKernel(data: JsonObject, ports: readonly LinuxInterface[]): Row {
  const number = getNumber(data, 'root_port') ?? 0
  const port = ports.find((one) => number !== 0 && Number(getString(one.port, 'no')) === number)
  const own = identityOf(getString(data, 'bridge_id'))
  return {
    protocol: 'stp',
    bridgeId: own,
    rootId: number === 0 ? own : identityOf(port && getString(port.port, 'root_id')),
    rootPort: port?.name ?? null,
    rootCost: getNumber(data, 'root_path_cost') ?? null,
  }
}

function treeOfMstpd(tree: JsonObject = {}): Row {
  return {
    protocol: getString(tree, 'force-protocol-version') ?? null,
    bridgeId: identityOf(getString(tree, 'bridge-id')),
    rootId: identityOf(getString(tree, 'designated-root')),
    // `swp1 (#1)`
    rootPort: getString(tree, 'root-port')?.split(' ')[0] || null,
    rootCost: countIn(tree, 'path-cost'),
  }
}

/** mstpd puts its numbers between quotes. */
function countIn(tree: JsonObject = {}, field: string): number | null {
  const text = getString(tree, field)
  return text !== undefined && /^\d+$/.test(text) ? Number(text) : (getNumber(tree, field) ?? null)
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

function happening(change: TableChange): EventDraft | undefined {
  const bridge = fieldText(change.after, 'bridge')
  if (bridge === undefined) return undefined
  const tell = createEventBuilder('STP', `STP: ${truncatePrintable(change.hostname)} ${bridge}`, bridge)
  const [to, port, way] = [
    fieldChange(change, 'rootId'),
    fieldText(change.after, 'rootPort'),
    fieldChange(change, 'rootPort'),
  ]
  if (to) {
    const now =
      fieldText(change.after, 'bridgeId') === to.to ? 'this bridge' : `${to.to}${port ? ` by ${port}` : ''}`
    return tell('WARNING', `the root of the spanning tree changed from ${to.from} to ${now}`)
  }
  if (way)
    return tell('WARNING', `the way to the root of the spanning tree changed from ${way.from} to ${way.to}`)
  return fieldChange(change, 'topologyChanges') && tell('INFO', 'the topology of the spanning tree changed')
}
