import { hash } from 'node:crypto'
import { formatIp, parsePrefix } from '../../base/text/net/ip.ts'
import type { Row, StoredRow } from '../../tables/core/table.ts'
import { parseShape } from '../../tables/l3/kube-proxy/service-rules.ts'
import { memoizeByIdentity } from '../memo/identity-cache.ts'

/** A part of a node's `kube-service` table. */
export interface ServicePage {
  toRows(): readonly StoredRow[]
  findRows(field: string, value: string): readonly StoredRow[]
  /** Set if it is the only page, and has later changes on top of others. */
  readonly base?: readonly ServicePage[]
  readonly patch?: ReadonlyMap<string, StoredRow | undefined>
}

/** What the rules of all services together select on. */
interface ServiceTerms {
  /** The addresses of the services, and the prefixes and interfaces that their rules name. */
  readonly words: readonly string[]
  /** Equal for equal words. */
  readonly key: string
  readonly ports: readonly number[]
}

/** Bounds what a node remembers of the destinations that were looked up. */
const MAX_KNOWN_DESTINATIONS = 1024
const NUMBER_BY_PROTOCOL = new Map<unknown, number>(Object.entries({ tcp: 6, udp: 17, sctp: 132 }))

/** What selects a service. What is undefined is not known. */
interface ServicePacket {
  readonly version: 4 | 6
  readonly destination: string | undefined
  readonly protocol: number | undefined
  readonly destinationPort: number | 'ephemeral' | undefined
  isLocal(ip: string): boolean | undefined
}

/** Finds a node's Kubernetes services by address, without unpacking the others. */
export class KubeServices {
  private readonly pages: readonly ServicePage[]
  private readonly byAddress = new Map<string, readonly Row[]>()
  private readonly modes = new Map<string, boolean>()
  private nodePorts: readonly Row[] | undefined

  constructor(pages: readonly ServicePage[]) {
    this.pages = pages
  }

  listRows(): Row[] {
    return listPageRows(this.pages)
  }

  /** False if the rows have not arrived, since every cluster has a service. */
  hasMode(mode: string): boolean {
    const [first] = this.pages
    if (first?.base && (countByMode(first.base).get(mode) ?? 0) > first.patch!.size) return true
    const isInPage = (page: ServicePage) => page.findRows('mode', mode).length > 0
    if (!this.modes.has(mode)) this.modes.set(mode, this.pages.some(isInPage))
    return this.modes.get(mode)!
  }

  /** Lists the services that a packet may be for: at its destination, or else by their node ports. */
  listCandidates(packet: ServicePacket, isNodePort: boolean): Row[] {
    const { version, protocol, destinationPort: port } = packet
    const family = version === 4 ? 'ip' : 'ip6'
    return (isNodePort ? this.listNodePorts() : this.listAt(packet.destination)).filter(
      (row) =>
        row.family === family &&
        (protocol === undefined || protocol === NUMBER_BY_PROTOCOL.get(row.protocol)) &&
        (typeof port !== 'number' || port === row.port),
    )
  }

  listAt(destination = ''): readonly Row[] {
    let rows = this.byAddress.get(destination)
    if (!rows) {
      const parsed = parsePrefix(destination)
      rows = parsed ? this.findRows('address', formatIp(parsed)) : []
      if (this.byAddress.size >= MAX_KNOWN_DESTINATIONS) this.byAddress.clear()
      this.byAddress.set(destination, rows)
    }
    return rows
  }

  /** Names the one service that a packet is addressed to. */
  findName(packet: ServicePacket): string | undefined {
    const { destination, protocol, destinationPort } = packet
    if (!destination || protocol === undefined || typeof destinationPort !== 'number') return undefined
    const direct = this.listCandidates(packet, false)
    const rows = direct.length > 0 ? direct : this.listCandidates(packet, true)
    const names = new Set(rows.map(({ name }) => String(name)))
    return names.size === 1 && (direct.length > 0 || packet.isLocal(destination)) ? [...names][0] : undefined
  }

  /** Endpoints are left out: a rule selects one only as the source of a packet that it sends to itself. */
  listTerms(): ServiceTerms {
    const [first] = this.pages
    if (!first?.base) return findPageTerms(this.pages)
    // The terms of a row that has since been deleted only divide the addresses further.
    const kept = findPageTerms(first.base)
    const added = toTerms([...first.patch!.values()].flatMap((stored) => (stored ? [stored.row] : [])))
    const isKept = (word: string) => includesSorted(kept.words, word)
    if (added.words.every(isKept) && added.ports.every((port) => kept.ports.includes(port))) return kept
    return combineTerms([...kept.words, ...added.words], [...kept.ports, ...added.ports])
  }

  private listNodePorts(): readonly Row[] {
    this.nodePorts ??= this.findRows('type', 'node-port')
    return this.nodePorts
  }

  private findRows(field: string, value: string): Row[] {
    return this.pages.flatMap((page) => page.findRows(field, value).map(({ row }) => row))
  }
}

function includesSorted(words: readonly string[], word: string): boolean {
  let from = 0
  for (let to = words.length; from < to; ) {
    const middle = (from + to) >> 1
    if (words[middle]! < word) from = middle + 1
    else to = middle
  }
  return words[from] === word
}

function combineTerms(allWords: readonly string[], ports: readonly number[]): ServiceTerms {
  const words = [...new Set(allWords)].sort()
  return { words, key: hash('sha256', words.join(), 'base64'), ports: [...new Set(ports)] }
}

function toTerms(rows: readonly Row[]): ServiceTerms {
  const shapes = [...new Set(rows.map(({ shape }) => String(shape)))].map(parseShape)
  const selected = shapes.flatMap(({ pods = '', sources = '' }) => [pods, ...sources.split(',')])
  const ports = rows.map(({ port }) => Number(port))
  return combineTerms([...rows.map(({ address }) => String(address)), ...selected], ports)
}

const listPageRows = (pages: readonly ServicePage[]): Row[] =>
  pages.flatMap((page) => page.toRows().map(({ row }) => row))

/** A rollout patches the rows of every node, and a pass over 5,000 of them takes 5 ms. */
const findPageTerms = memoizeByIdentity((pages: readonly ServicePage[]) => toTerms(listPageRows(pages)))

const countByMode = memoizeByIdentity(
  (pages: readonly ServicePage[]) =>
    new Map(
      [...Map.groupBy(listPageRows(pages), ({ mode }) => mode)].map(([mode, rows]) => [mode, rows.length]),
    ),
)
