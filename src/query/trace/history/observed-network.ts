import type { PortRef, TraceInterface } from '../../../network/cabling/ports.ts'
import { ForwardingView } from '../../../network/forwarding/forwarding-view.ts'
import { isFailingProbe } from '../../../network/loss/probe-pairs.ts'
import type { SnapshotLoadState } from '../../../network/state/load-state.ts'
import type { NetworkState } from '../../../network/state/network-state.ts'
import { changesOnly, type Row, type Table } from '../../../tables/core/table.ts'
import { addressTable } from '../../../tables/l3/address.ts'
import { probeTable } from '../../../tables/l3/probe.ts'
import { linkTable } from '../../../tables/link/link.ts'
import { lldpTable } from '../../../tables/link/lldp.ts'
import type { LoadedChange } from '../snapshot-loader.ts'

/** What one trace has read of one node. */
interface NodeReads {
  /** The tables of which every loaded row counts. */
  readonly tables: Set<Table>
  /** `<table> <interface>` for the tables that were read by interface. */
  readonly rows: Set<string>
  /** The interfaces whose state was tested. */
  readonly states: Set<string>
}

const getOwnedAddress = (table: Table, row: Row) =>
  table === addressTable
    ? String(row.address).split('/')[0]!
    : table === linkTable
      ? String(row.macAddress)
      : ''

/** The state of a macvlan also decides which router owns a virtual address. */
const isPortFlap = ({ table, hostname, before, after }: LoadedChange) =>
  table === linkTable &&
  before !== undefined &&
  after !== undefined &&
  after.row.type !== 'macvlan' &&
  changesOnly({ hostname, before: before.row, after: after.row }, ['state', 'adminState'])

/** Records what the latest trace has read, to tell which changes can alter its result. */
export class TraceObserver {
  private snapshot: NetworkState | undefined
  private readonly nodes = new Map<string, NodeReads>()
  /** The IP and MAC addresses whose owners were looked up. */
  private readonly addresses = new Set<string>()
  /** The tables that were searched on all nodes for anything else. */
  private readonly searched = new Set<Table>()
  /** Outlives a trace, which takes less time than indexing the addresses of 1,000 nodes. */
  private readonly owners = new Map<string, readonly PortRef[]>()
  private readonly watchedLinks = new WeakMap<object, ReadonlyMap<string, TraceInterface>>()

  /** Returns the network for the next trace, and forgets the reads of the last. */
  observe(snapshot: NetworkState, state: SnapshotLoadState): ForwardingView {
    this.snapshot = snapshot
    for (const reads of [this.nodes, this.addresses, this.searched]) reads.clear()
    const observed = snapshot.with({
      onRead: (table, hostname) => {
        const { tables } = this.getReads(hostname)
        // Of these, only the rows for the packet's addresses are loaded.
        if (table.isLarge) tables.add(table)
      },
      onRows: (table, hostname, field, value) => {
        if (field === 'interface') this.getReads(hostname).rows.add(`${table.name} ${value}`)
        else this.getReads(hostname).tables.add(table)
      },
    })
    return new ObservedNetwork(this, observed, {
      ...state,
      onOwnerLookup: (address) => this.addresses.add(address),
      hasTables: (...tables) => {
        if (tables.includes(lldpTable)) this.searched.add(lldpTable)
        return state.hasTables(...tables)
      },
      searchRows: (table, field, value) => {
        this.searched.add(table)
        return state.searchRows(table, field, value)
      },
    })
  }

  /** Takes note of a change, and returns true if it can alter the result. */
  noteChange(change: LoadedChange): boolean {
    const { table, hostname, before, after } = change
    if (change.isSearched) return this.searched.has(table)
    const rows = [before?.row, after?.row].filter((row) => row !== undefined)
    const reads = this.nodes.get(hostname)
    // The local routes and the bonds of a polled device follow from the states of its links.
    if (isPortFlap(change) && this.snapshot?.isPolled(hostname)) return reads !== undefined
    if (isPortFlap(change)) return reads?.states.has(String(rows[0]!.interface)) === true
    if (table === probeTable && rows.length === 2 && !rows.some(isFailingProbe)) return false
    const owned = rows.map((row) => getOwnedAddress(table, row))
    for (const address of owned) this.owners.delete(address)
    if (table === linkTable && rows.some(({ type }) => type === 'macvlan')) {
      this.owners.clear()
      if (this.addresses.size > 0) return true
    }
    if (owned.some((address) => this.addresses.has(address))) return true
    if (table === lldpTable && this.searched.has(table) && rows.some((row) => this.mayHearPath(row)))
      return true
    return (
      reads !== undefined &&
      (reads.tables.has(table) || rows.some((row) => reads.rows.has(`${table.name} ${row.interface}`)))
    )
  }

  /** Like `noteChange`, for another status of an agent. */
  noteStatus(hostname: string): boolean {
    const { snapshot } = this
    this.owners.clear()
    if (!snapshot?.hasAgent(hostname) || this.nodes.has(hostname) || this.searched.size > 0) return true
    return [addressTable, linkTable].some((table) =>
      snapshot
        .getLastKnownRows(table, hostname)
        .some(({ row }) => this.addresses.has(getOwnedAddress(table, row))),
    )
  }

  findOwners(ip: string, find: () => readonly PortRef[]): readonly PortRef[] {
    this.addresses.add(ip)
    const owners = this.owners.get(ip) ?? find()
    // There are none until the table is loaded.
    if (owners.length > 0) this.owners.set(ip, owners)
    return owners
  }

  /** A trace lists all ports of a spine, but tests the state of few, and the others flap all day. */
  watchStates(
    hostname: string,
    links: ReadonlyMap<string, TraceInterface>,
  ): ReadonlyMap<string, TraceInterface> {
    if (!this.watchedLinks.has(links)) {
      const note = (name: string) => this.getReads(hostname).states.add(name)
      const watch = ({ isUp, ...link }: TraceInterface): TraceInterface => ({
        ...link,
        get isUp() {
          note(link.name)
          return isUp
        },
      })
      this.watchedLinks.set(links, new Map(links.entries().map(([name, link]) => [name, watch(link)])))
    }
    return this.watchedLinks.get(links)!
  }

  private mayHearPath({ peerHostname }: Row): boolean {
    const peer = this.snapshot?.resolveHost(String(peerHostname))
    return peer === undefined || this.nodes.has(peer)
  }

  private getReads(hostname: string): NodeReads {
    let reads = this.nodes.get(hostname)
    if (!reads) {
      reads = { tables: new Set(), rows: new Set(), states: new Set() }
      this.nodes.set(hostname, reads)
    }
    return reads
  }
}

class ObservedNetwork extends ForwardingView {
  private readonly observer: TraceObserver

  constructor(observer: TraceObserver, snapshot: NetworkState, state: SnapshotLoadState) {
    super(snapshot, state)
    this.observer = observer
  }

  override links(hostname: string): ReadonlyMap<string, TraceInterface> {
    return this.observer.watchStates(hostname, super.links(hostname))
  }

  override findPortsByIp(ip: string): readonly PortRef[] {
    return this.observer.findOwners(ip, () => super.findPortsByIp(ip))
  }
}
