import { naturalCompare } from '../../../base/text/format/natural-sort.ts'
import {
  defineScriptSource,
  type ExecSource,
  type JsonObject,
  POLL_EVERY_OTHER_CYCLE,
} from '../../../tables/core/source-definitions.ts'
import type { Row } from '../../../tables/core/table.ts'
import { stpTable } from '../../../tables/l2/stp.ts'
import { parseJsonObjects } from '../core/json.ts'
import { getNumber, getString } from '../core/json-getters.ts'
import { defineLinuxTable } from '../core/linux-table.ts'
import { interfaceSource, type LinuxLink, parseInterfaces } from '../link/interface-source.ts'

/**
 * Queries mstpd, which runs RSTP and MSTP in user space; the kernel then knows only the port states. Only
 * bridges that mstpd manages (`stp_state` 2) are queried, because any other, such as docker0, makes mstpctl
 * fail. An error counts only if such a bridge exists.
 */
const mstpSource: ExecSource = {
  ...defineScriptSource(
    'mstpctl',
    `command -v mstpctl >/dev/null || exit 127
left=$(grep -lsx 2 /sys/class/net/*/bridge/stp_state | cut -d/ -f5)
mstpctl -f json showbridge $left || [ -z "$left" ]`,
    { ...POLL_EVERY_OTHER_CYCLE, triggers: ['link'] },
  ),
  subject: 'mstpd',
  requiresProgram: 'mstpctl',
}

export const linuxStpTable = defineLinuxTable(stpTable, {
  sources: [interfaceSource, mstpSource],
  parse: ([interfaces, mstp]) =>
    interfaces === undefined ? [] : toStpRows(parseInterfaces(interfaces), mstp ?? ''),
})

function toStpRows(interfaces: readonly LinuxLink[], output: string): Row[] {
  const mstpBridges = output.trim() ? parseJsonObjects(output, mstpSource, ['bridge']) : []
  const trees = new Map(mstpBridges.map((tree) => [tree.bridge, tree]))
  return interfaces
    .filter(({ kind, data }) => kind === 'bridge' && (getNumber(data, 'stp_state') ?? 0) !== 0)
    .map(({ name, data }) => {
      const ports = interfaces.filter((link) => link.master === name && link.masterKind !== 'vrf')
      const portsWhere = (matches: (state: string | undefined) => boolean) =>
        ports
          .filter(({ port }) => matches(getString(port, 'state')))
          .map((link) => link.name)
          .sort(naturalCompare)
      return {
        bridge: name,
        ...(getNumber(data, 'stp_state') === 1 ? getKernelTree(data, ports) : getMstpdTree(trees.get(name))),
        forwarding: portsWhere((state) => state === 'forwarding'),
        blocked: portsWhere((state) => state !== undefined && state !== 'forwarding' && state !== 'disabled'),
        topologyChanges: getMstpdNumber(trees.get(name), 'topology-change-count'),
      }
    })
}

/** Takes the root ID from the root port: iproute2 before 6.6 prints the bridge's own ID as the root's. */
function getKernelTree(data: JsonObject, ports: readonly LinuxLink[]): Row {
  const rootPortNumber = getNumber(data, 'root_port') ?? 0
  const port = ports.find(
    ({ port }) => rootPortNumber !== 0 && Number(getString(port, 'no')) === rootPortNumber,
  )
  const bridgeId = normalizeBridgeId(getString(data, 'bridge_id'))
  return {
    protocol: 'stp',
    bridgeId,
    rootId: rootPortNumber === 0 ? bridgeId : normalizeBridgeId(port && getString(port.port, 'root_id')),
    rootPort: port?.name ?? null,
    rootCost: getNumber(data, 'root_path_cost') ?? null,
  }
}

function getMstpdTree(tree: JsonObject = {}): Row {
  return {
    protocol: getString(tree, 'force-protocol-version') ?? null,
    bridgeId: normalizeBridgeId(getString(tree, 'bridge-id')),
    rootId: normalizeBridgeId(getString(tree, 'designated-root')),
    // The value looks like `swp1 (#1)`.
    rootPort: getString(tree, 'root-port')?.split(' ')[0] || null,
    rootCost: getMstpdNumber(tree, 'path-cost'),
  }
}

/** mstpd prints numbers as strings. */
function getMstpdNumber(tree: JsonObject = {}, field: string): number | null {
  const text = getString(tree, field)
  return text !== undefined && /^\d+$/.test(text) ? Number(text) : (getNumber(tree, field) ?? null)
}

/** Normalizes `8000.2:0:0:0:0:1` (kernel) and `8.000.02:00:...` (mstpd) to `8000.02:00:00:00:00:01`. */
function normalizeBridgeId(text: string | undefined): string | null {
  const match = /^([\da-f])\.?([\da-f]{3})\.([\da-f:]+)$/i.exec(text ?? '')
  if (!match || /^[0.:]+$/.test(match[0])) return null
  const address = match[3]!.split(':').map((byte) => byte.padStart(2, '0'))
  return `${match[1]}${match[2]}.${address.join(':')}`.toLowerCase()
}
