import {
  type HostResolver,
  isSamePortName,
  parseMacAddress,
  splitPortName,
} from '../../base/text/net/neighbor-identity.ts'
import type { FieldValue, Row, StoredRow, Table } from '../../tables/core/table.ts'
import { linkTable } from '../../tables/link/link.ts'
import { lldpTable } from '../../tables/link/lldp.ts'
import { preferAccepted } from './address-claims.ts'
import { createRowIndex } from './row-index.ts'

/** The part of a snapshot that identifies neighbors. */
interface RowReader {
  rows(table: Table, hostname: string): readonly StoredRow[] | undefined
  identifyRows(table: Table, hostname: string): readonly unknown[] | undefined
  allRows(table: Table): readonly StoredRow[]
  findLink(hostname: string, name?: FieldValue): Row | undefined
  isPolled(hostname: string): boolean
  isAccepted(hostname: string): boolean
}

/** An interface of a host that has an agent. */
export interface AgentPort {
  readonly hostname: string
  readonly interface: string
}

/** These interfaces borrow the MAC address of a port, and do not send LLDP frames. */
const STACKED_TYPES: readonly unknown[] = ['bond', 'bridge', 'vlan', 'macvlan', 'ipvlan', 'vrf', 'team']
/** A name that this many ports resemble is ambiguous. */
const MAX_CANDIDATES = 256
const MAX_LISTED_HOSTS = 5

/** A name and its abbreviations have the same key. */
function toPortNameKey(name: string): string {
  const { kind, number } = splitPortName(name)
  return number === '' ? name.toLowerCase() : `${kind[0]} ${number}`
}

const findByNameKey = createRowIndex((row) => toPortNameKey(String(row.interface)))
const findByMac = createRowIndex((row) => !STACKED_TYPES.includes(row.type) && row.macAddress)
const getOnly = <T>(items: readonly T[]) => (items.length === 1 ? items[0] : undefined)

/** Finds the agent and the interface that an LLDP neighbor stands for. An ambiguous match is no match. */
export class PeerResolver {
  private readonly snapshot: RowReader
  readonly hosts: HostResolver
  private ownersByMac: ReadonlyMap<unknown, readonly string[]> | undefined
  /** Per host, its ports by the `hostname interface` of the neighbor that they see. */
  private readonly listeners = new Map<string, ReadonlyMap<string, readonly Row[]>>()

  constructor(snapshot: RowReader, hosts: HostResolver) {
    this.snapshot = snapshot
    this.hosts = hosts
  }

  /**
   * A MAC address decides if the name is ambiguous, or if the neighbor advertises no name. It also keeps an
   * unaccepted `leaf01` from taking the cables of an accepted `leaf01.example.com`.
   */
  resolveHost(neighbor: Row): string | undefined {
    const name = String(neighbor.peerHostname)
    const hostname = this.hosts.resolve(name)
    if (hostname !== undefined && this.snapshot.isAccepted(hostname)) return hostname
    const accepted = this.hosts.listVariants(name).filter((variant) => this.snapshot.isAccepted(variant))
    if (hostname !== undefined) return this.findOwner(neighbor, accepted) ?? hostname
    const nameAsMac = parseMacAddress(name)
    if (nameAsMac) return getOnly(this.listOwners(nameAsMac))
    return this.findOwner(neighbor, [...this.hosts.listCandidates(name), ...accepted])
  }

  /** Returns the candidate that alone has a MAC address that the neighbor advertises. */
  private findOwner(neighbor: Row, candidates: readonly string[]): string | undefined {
    if (candidates.length === 0) return undefined
    for (const id of [neighbor.peerPortId, neighbor.peerInterface, neighbor.peerChassisId]) {
      const mac = parseMacAddress(id)
      const owner = mac && getOnly(this.listOwners(mac))
      if (owner && candidates.includes(owner)) return owner
    }
    return undefined
  }

  /** Describes why a name resolves to no agent. */
  explainUnresolved(name: string): string {
    const candidates = this.hosts.listCandidates(name)
    if (candidates.length === 0) return `${name} has no agent`
    return `${name} is ambiguous: it may or may not be ${candidates.slice(0, MAX_LISTED_HOSTS).join(', ')}`
  }

  /** @param localHost the host that reports the row; with it, the peer's own LLDP table can name the port */
  resolvePort(neighbor: Row, localHost?: string): AgentPort | undefined {
    const hostname = this.resolveHost(neighbor)
    // The first map of a large network is drawn before any interface is read.
    if (hostname === undefined || !this.snapshot.identifyRows(linkTable, hostname)?.length) return undefined
    const port =
      this.findAdvertisedPort(hostname, neighbor) ??
      (localHost === undefined
        ? undefined
        : this.findListener(hostname, `${localHost} ${neighbor.interface}`)) ??
      this.findNamedPort(hostname, String(neighbor.peerInterface)) ??
      this.findPolledPort(hostname, neighbor, localHost)
    return port && { hostname, interface: String(port.interface) }
  }

  /** Like `resolvePort`, and what cannot be resolved keeps the name that the neighbor advertises. */
  identifyPeer(neighbor: Row, localHost: string): AgentPort & { readonly isResolved: boolean } {
    const port = this.resolvePort(neighbor, localHost)
    return {
      hostname: port?.hostname ?? this.resolveHost(neighbor) ?? String(neighbor.peerHostname),
      interface: port?.interface ?? String(neighbor.peerInterface),
      isResolved: port !== undefined,
    }
  }

  /** Finds the link row of a port given by its name, an abbreviation of it or its MAC address. */
  findNamedPort(hostname: string, name: string): Row | undefined {
    const exact = this.snapshot.findLink(hostname, name) ?? this.findPortByMac(hostname, name)
    if (exact) return exact
    const similar = findByNameKey(this.snapshot.rows(linkTable, hostname), toPortNameKey(name))
    if (similar.length > MAX_CANDIDATES) return undefined
    return getOnly(similar.filter(({ row }) => isSamePortName(`${row.interface}`, name)))?.row
  }

  /** A device may send its ifIndex as the ID. That leaves the description, or the only cable to it. */
  private findPolledPort(hostname: string, neighbor: Row, localHost: string | undefined): Row | undefined {
    const { snapshot } = this
    if (!snapshot.isPolled(hostname)) return undefined
    for (const name of [neighbor.peerPortId, neighbor.peerPortDescription]) {
      const port = typeof name === 'string' ? this.findNamedPort(hostname, name) : undefined
      if (port) return port
    }
    const findOnlyCable = (from: string, to: string) =>
      getOnly((snapshot.rows(lldpTable, from) ?? []).filter(({ row }) => this.resolveHost(row) === to))?.row
    const back = localHost && findOnlyCable(localHost, hostname) && findOnlyCable(hostname, localHost)
    return back ? snapshot.findLink(hostname, back.interface) : undefined
  }

  /** The port ID comes first, because a description is free text. Bond members share one MAC address. */
  private findAdvertisedPort(hostname: string, { peerPortId, peerInterface }: Row): Row | undefined {
    return (
      this.findPortByMac(hostname, peerPortId) ??
      this.snapshot.findLink(hostname, peerInterface) ??
      this.findPortByMac(hostname, peerInterface)
    )
  }

  private findPortByMac(hostname: string, id: unknown): Row | undefined {
    const mac = parseMacAddress(id)
    return mac ? getOnly(findByMac(this.snapshot.rows(linkTable, hostname), mac))?.row : undefined
  }

  private findListener(hostname: string, sender: string): Row | undefined {
    if (!this.listeners.has(hostname)) {
      const neighbors = (this.snapshot.rows(lldpTable, hostname) ?? []).map(({ row }) => row)
      const toSender = (row: Row) => {
        const peer = this.resolveHost(row)
        if (peer === undefined) return ''
        const abbreviated = () =>
          this.snapshot.isPolled(peer) ? this.findNamedPort(peer, String(row.peerInterface)) : undefined
        return `${peer} ${(this.findAdvertisedPort(peer, row) ?? abbreviated())?.interface}`
      }
      this.listeners.set(hostname, Map.groupBy(neighbors, toSender))
    }
    const neighbor = getOnly(this.listeners.get(hostname)!.get(sender) ?? [])
    return neighbor && this.snapshot.findLink(hostname, neighbor.interface)
  }

  private listOwners(mac: string): readonly string[] {
    this.ownersByMac ??= new Map(
      [...Map.groupBy(this.snapshot.allRows(linkTable), ({ row }) => row.macAddress)].map(([key, rows]) => [
        key,
        [...new Set(preferAccepted(rows, this.snapshot).map(({ hostname }) => hostname))],
      ]),
    )
    return this.ownersByMac.get(mac) ?? []
  }
}
