import { formatShortList } from '../../base/text/format/short-list.ts'
import { type Row, type StoredRow, toListItems } from '../../tables/core/table.ts'
import { forwardingTable } from '../../tables/l3/forwarding.ts'
import { EBPF_DATA_PLANE_INTERFACES, EBPF_PROGRAM, packetFilterTable } from '../../tables/l3/packet-filter.ts'
import { rulesetTable } from '../../tables/l3/ruleset.ts'
import { linkTable, MAX_STACK_DEPTH } from '../../tables/link/link.ts'
import type { NetworkState } from '../state/network-state.ts'
import { findAccessListWarning } from './access-lists.ts'
import type { TraceHop } from './path.ts'
import { type PathWarning, pathWarnings } from './path-outcomes.ts'

const NOT_REPORTED: Row = {}
const BRIDGED_HOOKS: readonly unknown[] = ['prerouting', 'forward', 'postrouting']

/** Without these, whole rules are unseen. A rule that lacks only a set or a match is undecided by itself. */
const RULE_SUBJECTS: readonly string[] = [
  'nftables',
  'iptables-legacy',
  'ebtables-legacy',
  'qdisc',
  'tc-filter',
]

/** Says which of a node's rules its agent cannot list, if any. */
export const explainUnseenRules = (snapshot: NetworkState, hostname: string): string | undefined =>
  snapshot.listUnseenParts(hostname).find(({ subject }) => RULE_SUBJECTS.includes(subject))?.reason

/** SONiC's management port is not on the ASIC. */
const isFrontPort = (name: string | null): boolean => name !== null && !/^eth\d+$/.test(name)

const isIngressProgram = ({ kind, name, hook }: Row): boolean =>
  kind === 'xdp' || (name === EBPF_PROGRAM && hook === 'ingress')

/** A path is not verified where it meets one of these anyway. Unknown marks would also raise alerts. */
const UNMARKING_KINDS: readonly unknown[] = ['qdisc', 'tcx', 'asic']

/** True if a row of the `filter` table is one of these base chains. */
const isCollected = ({ kind, name }: Row, chains: readonly StoredRow[] = []): boolean =>
  chains.some(
    ({ row }) => row.hook && row.kind === kind && `${row.family} ${row.tableName} ${row.name}` === name,
  )

/**
 * The forwarding settings and packet filters of the nodes. Polled devices and old stored rows have
 * neither, so a packet is dropped only on a reported value.
 */
export class NodeSettings {
  private readonly snapshot: NetworkState

  constructor(snapshot: NetworkState) {
    this.snapshot = snapshot
  }

  /** Returns an interface's row in the `forwarding` table, or an empty one. */
  get(hostname: string, name: string): Row {
    return this.snapshot.findRows(forwardingTable, hostname, 'interface', name)[0]?.row ?? NOT_REPORTED
  }

  /** Lists the `swp` ports beneath an interface, with the bonds and subinterfaces in between. */
  listSwitchPorts(hostname: string, name: string): string[] {
    const find = (field: string, value: Row[string] | undefined) =>
      value ? this.snapshot.findRows(linkTable, hostname, field, value).map(({ row }) => row) : []
    if (find('type', 'swp').length === 0) return []
    const known = new Map<Row, string[]>()
    const listBelow = (link: Row, depth: number): string[] => {
      if (link.type === 'swp' || link.type === 'vrf' || depth === MAX_STACK_DEPTH) return []
      if (known.has(link)) return known.get(link)!
      known.set(link, [])
      const names = [...find('interface', link.parent), ...find('master', link.interface)].flatMap(
        (lower) => {
          const ports = listBelow(lower, depth + 1)
          const isPort = lower.type === 'swp' || (ports.length > 0 && lower.type !== 'bridge')
          return isPort ? [String(lower.interface), ...ports] : ports
        },
      )
      return known.set(link, [...new Set(names)]).get(link)!
    }
    return find('interface', name).flatMap((link) => listBelow(link, 0))
  }

  /** True if something other than the node's known rules may mark a packet, such as a tc filter. */
  mayMarkUnseen(hostname: string): boolean {
    const chains = this.snapshot.rows(rulesetTable, hostname)
    const filters = this.snapshot.rows(packetFilterTable, hostname)
    const isReported = Boolean(chains?.length || this.snapshot.rows(forwardingTable, hostname)?.length)
    return (
      !isReported ||
      !filters ||
      filters.some(({ row }) => !UNMARKING_KINDS.includes(row.kind) && !isCollected(row, chains))
    )
  }

  /**
   * Lists the interfaces at which an eBPF program sees packets before netfilter does. Null stands for all. A
   * netkit device exists to run such programs.
   */
  listProgramInterfaces(hostname: string): (Row[string] | undefined)[] {
    const programs = (this.snapshot.rows(packetFilterTable, hostname) ?? []).filter(({ row }) =>
      isIngressProgram(row),
    )
    const netkits = this.snapshot.findRows(linkTable, hostname, 'kind', 'netkit')
    return [...programs, ...netkits].map(({ row }) => row.interface)
  }

  /** True if an eBPF program sees what an interface receives, also on its parent or a member of its bond. */
  hasIngressProgram(hostname: string, name: string): boolean {
    const attached = this.listProgramInterfaces(hostname)
    if (attached.length === 0 || name === 'lo') return false
    return [null, ...this.listStack(hostname, name)].some((one) => attached.includes(one))
  }

  /** True if the node runs Cilium, or Calico's eBPF data plane. */
  hasEbpfDataPlane(hostname: string): boolean {
    return EBPF_DATA_PLANE_INTERFACES.some((name) => this.snapshot.findLink(hostname, name))
  }

  /** Lists an interface, its parents, and the members of a bond among them. */
  private listStack(hostname: string, name: string, depth = 0): string[] {
    const link = depth < MAX_STACK_DEPTH ? this.snapshot.findLink(hostname, name) : undefined
    if (typeof link?.parent === 'string') return [name, ...this.listStack(hostname, link.parent, depth + 1)]
    return [name, ...toListItems(link?.members)]
  }

  /** False if `rp_filter` is known to look up its routes without the packet's mark. */
  mayValidateMarks(hostname: string): boolean {
    const rows = this.snapshot.rows(forwardingTable, hostname)
    return !rows?.length || rows.some(({ row }) => row.rpFilter !== null && row.srcValidMark !== false)
  }

  /** Returns the qdisc of an interface if it is dropping packets. */
  findDroppingQueue(
    hostname: string,
    name: string,
  ): { readonly qdisc: string; readonly isTotal: boolean } | undefined {
    const rows = this.snapshot.findRows(packetFilterTable, hostname, 'interface', name)
    const queues = rows.filter(
      ({ row }) => row.kind === 'qdisc' && (row.drops === 'all' || row.drops === 'some'),
    )
    const worst = (queues.find(({ row }) => row.drops === 'all') ?? queues[0])?.row
    return worst && { qdisc: String(worst.name), isTotal: worst.drops === 'all' }
  }

  /**
   * Warns of the filters that a packet meets on a hop, and that are not evaluated.
   * @param isFrame true if only the MAC addresses are known, so that no chain is evaluated
   */
  findFilterWarning(hop: TraceHop, isFrame = false): PathWarning | undefined {
    const { hostname, inPort, inRouterIf, outRouterIf, outPort } = hop
    if (
      this.snapshot.isPolled(hostname) &&
      !this.snapshot.provides([rulesetTable, packetFilterTable], hostname)
    )
      return findAccessListWarning(this.snapshot, hop)
    const parents = [inRouterIf, outRouterIf].map((name) => this.snapshot.findLink(hostname, name)?.parent)
    const names: readonly unknown[] = [inPort, inRouterIf, outRouterIf, outPort, ...parents]
    const chains = this.snapshot.rows(rulesetTable, hostname)
    const listing = this.snapshot.rows(packetFilterTable, hostname)
    if (!(chains && listing) && this.snapshot.isFresh(hostname))
      return pathWarnings.create('filter-unreadable', { hostname })
    // In an ASIC, and with br_netfilter, the IP hooks also see bridged frames, even on their way to a tunnel.
    const isBridged = inPort !== null && outPort !== null && (inRouterIf === null || outRouterIf === null)
    const isEvaluated = (row: Row) =>
      !(isFrame && (row.family === 'bridge' || (isBridged && BRIDGED_HOOKS.includes(row.hook)))) &&
      isCollected(row, chains)
    const netkits = this.snapshot
      .findRows(linkTable, hostname, 'kind', 'netkit')
      .map(({ row }): Row => ({ kind: 'netkit', name: EBPF_PROGRAM, interface: row.interface! }))
    const rows = [...(listing ?? []).map(({ row }) => row), ...netkits]
    if (rows.some(({ kind }) => kind === 'asic') && [inPort, outPort].some(isFrontPort))
      return pathWarnings.create('asic-unread', { hostname })
    const filters = rows
      .filter((row) => row.kind !== 'qdisc' && (!row.interface || names.includes(String(row.interface))))
      .filter((row) => row.kind !== 'asic' && !isEvaluated(row))
    const why = explainUnseenRules(this.snapshot, hostname)
    if (filters.length === 0) return why ? pathWarnings.create('filter-unseen', { hostname, why }) : undefined
    const dropping = filters.filter(({ drops }) => drops === 'all' || drops === 'some')
    const listed = (dropping.length > 0 ? dropping : filters).map(({ kind, name }) => `${kind} ${name}`)
    const facts = { hostname, filters: formatShortList([...new Set(listed)]) }
    return pathWarnings.create(dropping.length > 0 ? 'filter-drops' : 'filter-present', facts)
  }
}
