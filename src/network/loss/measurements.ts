import { isLinkLocal, parsePrefix } from '../../base/text/net/ip.ts'
import type { StoredRow } from '../../tables/core/table.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { retransmissionTable } from '../../tables/l3/retransmission.ts'
import { lldpTable } from '../../tables/link/lldp.ts'
import { findPaths } from '../graph/path-model.ts'
import type { NetworkState } from '../state/network-state.ts'
import { type CableBalance, listCableBalances } from './cable-balances.ts'
import { type Crossing, CrossingFinder, crossAll } from './crossings.ts'
import type { Evidence } from './locate.ts'
import { type Place, PlaceIndex } from './places.ts'
import { listProbeEnds } from './probe-pairs.ts'

/** Of a longer list of measurements, none is followed through the graph. One bad cable fails far fewer. */
export const MAX_FOLLOWED_MEASUREMENTS = 2000

/** A probe, or the TCP segments from one address to another. */
export interface PathMeasurement extends Evidence {
  readonly sign: 'probes' | 'retransmissions'
  readonly stored: StoredRow
  readonly vrf: string
  /** The sender and, if it is known, the node that has the target address. */
  readonly ends: readonly string[]
  /** The places that all its packets cross. */
  readonly certain: ReadonlySet<Place>
  /** False if the graph does not deliver it. Its places are then only its ends and their switches. */
  readonly isFollowed: boolean
}

/** The packet counters of one direction of a cable. */
export interface CableMeasurement extends Evidence {
  readonly sign: 'counters'
  readonly balance: CableBalance
}

export type Measurement = PathMeasurement | CableMeasurement

export const listLossyCables = (snapshot: NetworkState): CableBalance[] =>
  listCableBalances(snapshot).filter(({ state }) => state === 'lossy')

export const listRetransmissions = (snapshot: NetworkState): StoredRow[] =>
  snapshot.allRows(retransmissionTable).filter(({ row }) => row.kind === 'lossy')

/** Turns the rows of each sign into evidence about places. */
export class MeasurementMapper {
  readonly places = new PlaceIndex()
  private readonly snapshot: NetworkState
  private crossings: CrossingFinder | undefined

  /** @param snapshot with the rows of `selectReachabilityRows`, unless only cables are mapped */
  constructor(snapshot: NetworkState) {
    this.snapshot = snapshot
  }

  mapCable(balance: CableBalance): CableMeasurement {
    const { sender, receiver } = balance
    const cable = this.places.getCable(
      { hostname: sender.hostname, interface: sender.port },
      { hostname: receiver.hostname, interface: receiver.port },
    )
    return { sign: 'counters', balance, places: new Set([cable]) }
  }

  mapProbes(pairs: readonly StoredRow[]): PathMeasurement[] {
    const mayFollow = pairs.length <= MAX_FOLLOWED_MEASUREMENTS
    return pairs.map((pair) => this.mapPath('probes', pair, listProbeEnds(pair), mayFollow))
  }

  mapRetransmissions(rows: readonly StoredRow[]): PathMeasurement[] {
    const mayFollow = rows.length <= MAX_FOLLOWED_MEASUREMENTS
    return rows.map((stored) => {
      const owners = findPaths(this.snapshot).graphs.nodes.listOwners(String(stored.row.target))
      const ends = owners.length === 1 ? [stored.hostname, owners[0]!.hostname] : [stored.hostname]
      return this.mapPath('retransmissions', stored, ends, mayFollow)
    })
  }

  private mapPath(
    sign: PathMeasurement['sign'],
    stored: StoredRow,
    ends: readonly string[],
    mayFollow: boolean,
  ): PathMeasurement {
    const { hostname, row } = stored
    const vrf = String(row.vrf ?? this.findAddress(hostname, row.source)?.row.vrf ?? 'default')
    const followed = mayFollow ? this.follow(stored, vrf) : undefined
    const { possible, certain } = followed ?? this.crossEnds(stored, ends)
    return { sign, stored, vrf, ends, places: possible, certain, isFollowed: followed !== undefined }
  }

  private follow({ hostname, row }: StoredRow, vrf: string): Crossing | undefined {
    const source = String(row.source)
    const target = String(row.target)
    if (![source, target].every((ip) => parsePrefix(ip) && !ip.includes('/') && !isLinkLocal(ip)))
      return undefined
    this.crossings ??= new CrossingFinder(findPaths(this.snapshot).graphs, this.places)
    return this.crossings.followRoundTrip({ hostname, vrf, ip: source }, target)
  }

  private crossEnds({ row }: StoredRow, ends: readonly string[]): Crossing {
    const addresses = [row.source, row.target]
    const switches = ends.flatMap((hostname, i) => this.findSwitch(hostname, addresses[i]) ?? [])
    return crossAll([...ends, ...switches].map((hostname) => this.places.getNode(hostname)))
  }

  private findSwitch(hostname: string, ip: unknown): string | undefined {
    const port = this.findAddress(hostname, ip)?.row.interface
    if (port === undefined) return undefined
    const [neighbor, other] = this.snapshot.findRows(lldpTable, hostname, 'interface', port)
    const peer = neighbor && !other ? this.snapshot.peers.resolveHost(neighbor.row) : undefined
    return peer !== undefined && this.snapshot.hasHost(peer) ? peer : undefined
  }

  private findAddress(hostname: string, ip: unknown): StoredRow | undefined {
    return this.snapshot
      .rows(addressTable, hostname)
      ?.find(({ row }) => `${row.address}`.startsWith(`${ip}/`))
  }
}
