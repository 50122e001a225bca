import { formatIp, parsePrefix } from '../../../src/base/text/net/ip.ts'
import { UNMANAGED_SWITCH } from '../../designs/design.ts'
import type { Random } from '../../faults/random.ts'
import type { IpVersion, NetworkPlan } from './choices.ts'
import { createNamedRandom } from './named-random.ts'

export interface DraftNode {
  readonly name: string
  readonly id: number
  readonly role: 'router' | 'host' | 'provider'
  /** The addresses of `lo` or of the VRF's device, without a length. */
  readonly loopbacks: readonly string[]
  /** The VRF of all its addresses and routes, unless that is the default one. */
  vrf?: string
  /** Commands that create devices. They run once, before the addresses are added. */
  readonly setup: string[]
  /** Commands that add routes, and the like. They run again after each change, so they must be repeatable. */
  readonly routes: string[]
  /** Tables of nftables. */
  readonly ruleset: string[]
  /** Those of a container, or under a tunnel, without a length. They are only pinged. */
  readonly extraAddresses: string[]
  readonly frr: string[]
  readonly daemons: Set<string>
}

/** A node's place in a subnet. */
export interface Member {
  readonly node: DraftNode
  readonly port: string
  /** The port, or the device on top of it that has the addresses. */
  device: string
  /** With their lengths. */
  addresses: readonly string[]
}

export interface Subnet {
  readonly name: string
  readonly kind: 'link' | 'lan' | 'uplink'
  /** Empty for an unnumbered link. */
  prefixes: readonly string[]
  /** Shorter prefixes that contain no other subnet. */
  readonly supernets: readonly string[]
  isAggregated?: true
  /** The first is a router: the gateway of a LAN. */
  readonly members: readonly Member[]
  /** As in `NetworkLayout`. */
  segments: string[][]
}

export const getVersion = (address: string): IpVersion => (address.includes(':') ? 6 : 4)
export const stripLength = (address: string): string => address.split('/')[0]!
export const toHostPrefix = (ip: string): string => `${ip}/${getVersion(ip) === 4 ? 32 : 128}`
export const toDefaultPrefix = (version: IpVersion): string => (version === 4 ? '0.0.0.0/0' : '::/0')

export const getLoopbackDevice = ({ vrf }: DraftNode): string => vrf ?? 'lo'
/** Appends a node's VRF to a command of `ip route` or FRR. */
export const appendVrf = (command: string, { vrf }: { readonly vrf?: string }): string =>
  vrf ? `${command} vrf ${vrf}` : command

/** Returns the address that is `offset` after another, without a length. */
export function offsetIp(address: string, offset: number): string {
  const parsed = parsePrefix(stripLength(address))!
  return formatIp({ ...parsed, bits: parsed.bits + BigInt(offset) })
}

/**
 * Returns the addresses that are `offset` after a member's, with their lengths, where its subnets have room.
 */
export function listSpareAddresses({ addresses }: Member, offset: number): string[] {
  return addresses.flatMap((address) => {
    const length = Number(address.split('/')[1])
    const size = 2 ** ((getVersion(address) === 4 ? 32 : 128) - length)
    return size >= 2 * offset ? `${offsetIp(address, offset)}/${length}` : []
  })
}

export function findAddress({ addresses }: Member, version: IpVersion): string | undefined {
  return addresses.map(stripLength).find((ip) => getVersion(ip) === version)
}

/** A network under construction, which the features change in turn. */
export class NetworkDraft {
  readonly plan: NetworkPlan
  readonly nodes: DraftNode[] = []
  readonly subnets: Subnet[] = []
  /** The second steps of features that also extend the configuration of the routing. */
  readonly afterRouting: (() => void)[] = []

  constructor(plan: NetworkPlan) {
    this.plan = plan
  }

  get routers(): DraftNode[] {
    return this.nodes.filter(({ role }) => role === 'router')
  }

  get hosts(): DraftNode[] {
    return this.nodes.filter(({ role }) => role === 'host')
  }

  get links(): Subnet[] {
    return this.subnets.filter(({ kind }) => kind === 'link')
  }

  get lans(): Subnet[] {
    return this.subnets.filter(({ kind }) => kind === 'lan')
  }

  /** The router's end of the link to the provider. */
  get exit(): Member | undefined {
    return this.subnets.find(({ kind }) => kind === 'uplink')?.members[0]
  }

  has(feature: string): boolean {
    return this.plan.features.includes(feature)
  }

  random(name: string): Random {
    return createNamedRandom(this.plan.seed, name)
  }

  /** Shuffles so that removing an item leaves the order of the others as it was. */
  shuffle<T extends { readonly name: string }>(purpose: string, items: readonly T[]): T[] {
    const rank = ({ name }: T) => this.random(`${purpose} ${name}`).next()
    return items.toSorted((a, b) => rank(a) - rank(b))
  }

  /** Returns at least one item, and each other one with a probability of a half. */
  pickSome<T extends { readonly name: string }>(purpose: string, items: readonly T[]): T[] {
    return this.shuffle(purpose, items).filter(
      ({ name }, i) => i === 0 || this.random(`${purpose} ${name}`).next() < 1 / 2,
    )
  }

  /** Keeps the addresses of the network's IP versions. */
  selectVersions(addresses: readonly string[]): string[] {
    return addresses.filter((address) => this.plan.versions.includes(getVersion(address)))
  }

  listMemberships(node: DraftNode): { readonly subnet: Subnet; readonly member: Member }[] {
    return this.subnets.flatMap((subnet) =>
      subnet.members.flatMap((member) => (member.node === node ? { subnet, member } : [])),
    )
  }

  addNode(name: string, id: number, role: DraftNode['role'], loopbacks: readonly string[] = []): DraftNode {
    const lists = {
      setup: [],
      routes: [],
      ruleset: [],
      extraAddresses: [],
      frr: [],
      daemons: new Set<string>(),
    }
    this.nodes.push({ name, id, role, loopbacks: this.selectVersions(loopbacks), ...lists })
    return this.nodes.at(-1)!
  }

  /**
   * Adds a subnet of a random length.
   * @param supernets one for each IP version. The subnet begins where they do, and is smaller.
   */
  addSubnet(
    name: string,
    kind: Subnet['kind'],
    supernets: readonly string[],
    ports: readonly (readonly [DraftNode, string])[],
  ): Subnet {
    const random = this.random(name)
    const isCable = kind !== 'lan' || (ports.length === 2 && random.next() < 2 / 3)
    const prefixes = this.selectVersions(supernets).map((supernet) => {
      const shortest = Number(supernet.split('/')[1]) + 1
      const bits = getVersion(supernet) === 4 ? 32 : 128
      const lengths = this.random(supernet)
      const usual = bits === 32 ? [24, 30, 31] : [64, 126, 127]
      const length = lengths.next() < 1 / 2 ? lengths.pick(usual) : lengths.between(shortest, bits - 1)
      return `${stripLength(supernet)}/${Math.min(length, ports.length > 2 ? bits - 4 : bits)}`
    })
    const members = ports.map(([node, port], i) => ({
      ...{ node, port, device: port },
      addresses: prefixes.map((prefix) => {
        const isPointToPoint = /\.\d+\/31$|\/127$/.test(prefix)
        return `${offsetIp(prefix, isPointToPoint ? i : i + 1)}/${prefix.split('/')[1]}`
      }),
    }))
    const ends = members.map(({ node, port }) => `${node.name}:${port}`)
    const segments = [isCable ? ends : [...ends, UNMANAGED_SWITCH]]
    this.subnets.push({ name, kind, prefixes, supernets: this.selectVersions(supernets), members, segments })
    return this.subnets.at(-1)!
  }
}
