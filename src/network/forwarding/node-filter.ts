import { hash } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'
import { isLinkLocal } from '../../base/text/net/ip.ts'
import { type StoredRow, toListItems } from '../../tables/core/table.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { routeTable } from '../../tables/l3/route.ts'
import { type Chooser, listBranches } from '../filtering/choices.ts'
import { PROTOCOLS } from '../filtering/fields.ts'
import { evaluateHook, type Hook, type HookResult, isIpHook } from '../filtering/hook-evaluator.ts'
import { type Mark, NO_MARK, toMark, UNKNOWN_MARK } from '../filtering/marks.ts'
import type { MssClamp } from '../filtering/mss-clamps.ts'
import type { FilterPacket, RuleRef, Truth } from '../filtering/rule.ts'
import { compileRuleset, type Ruleset } from '../filtering/ruleset.ts'
import { selectSideEffects } from '../filtering/side-effects.ts'
import { memoizeByIdentity } from '../memo/identity-cache.ts'
import { findBypass } from './bypasses.ts'
import type { NetworkTables } from './network-tables.ts'
import {
  getIpVersion,
  getPacketSize,
  getTransport,
  type NodeRule,
  type Packet,
  type RoutingPoint,
} from './packet.ts'
import type { PathStop } from './path.ts'
import { type PathWarning, pathWarnings, toDrop } from './path-outcomes.ts'
import { UNBOUND_SOURCE } from './policy-rules.ts'
import type { RoutingTables } from './route-lookup.ts'
import type { Router } from './router.ts'
import { listSourceAddresses } from './source-address.ts'

/** What some hooks of a node do with a packet. */
export interface FilterStep {
  readonly packet: Packet
  readonly stop?: PathStop | undefined
  /** The translations, and the rules that cannot be evaluated. */
  readonly warnings: readonly PathWarning[]
  /** Set if the step is one of those between which this undecided rule chooses. */
  readonly guess?: NodeRule | undefined
  /** Set if some rules were too many to collect or to follow. */
  readonly limit?: NodeRule | undefined
  /** True if the node looks up the route of its own packet again. */
  readonly isRerouted?: boolean | undefined
}

/** Where hooks see a packet. */
export interface FilterPlace {
  readonly at: RoutingPoint
  readonly egress?: Egress | undefined
  /** Set if a bridge passes the frame to the IP chains. */
  readonly bridgePorts?: FilterPacket['bridgePorts']
  readonly isTagged?: boolean | undefined
  readonly readTtl?: TtlReader
}

/** Returns the TTL that a packet has where rules see it, if that is known. */
export type TtlReader = FilterPacket['readTtl']

/** The interface that a packet leaves by, and its next hop. The interface is undefined for another VRF. */
export interface Egress {
  readonly interface: string | undefined
  readonly gateway?: string | undefined
}

interface RoutedTables extends NetworkTables {
  getRoutes(hostname: string): RoutingTables | undefined
  getRouter(hostname: string): Router
}

const MAX_RULE_CHARS = 200
/** A solicitation or an advertisement, with its option for an Ethernet address. */
const NEIGHBOR_DISCOVERY_BYTES = 72
const SOCKET_FIELDS = ['source', 'destination', 'sourcePort', 'destinationPort'] as const

const rulesetsByDigest = new Map<string, WeakRef<Ruleset>>()
const collected = new FinalizationRegistry<string>((digest) => {
  if (!rulesetsByDigest.get(digest)?.deref()) rulesetsByDigest.delete(digest)
})

/** Compiles each version of a node's rows once. Hosts with the same rules share the result. */
export const readRuleset = memoizeByIdentity((rows: readonly StoredRow[]): Ruleset => {
  const plain = rows.map(({ row }) => row)
  const digest = hash('sha256', JSON.stringify(plain), 'base64')
  let ruleset = rulesetsByDigest.get(digest)?.deref()
  if (!ruleset) {
    ruleset = compileRuleset(plain, digest)
    rulesetsByDigest.set(digest, new WeakRef(ruleset))
    collected.register(ruleset, digest)
  }
  return ruleset
})

/**
 * Takes a packet through the netfilter hooks of one node. An empty address stands for any. Each outcome of a
 * random choice, or of an undecided translation of the destination, is a step of its own.
 */
export class NodeFilter {
  private readonly network: RoutedTables
  private readonly hostname: string
  readonly ruleset: Ruleset

  constructor(network: RoutedTables, hostname: string, ruleset: Ruleset) {
    this.network = network
    this.hostname = hostname
    this.ruleset = ruleset
  }

  /** Before the route lookup of a received packet. */
  receive(at: RoutingPoint, packet: Packet, readTtl?: TtlReader): FilterStep[] {
    return listBranches((choose) => this.run(['ingress', 'prerouting'], { at, readTtl }, packet, choose))
  }

  /** After the first route lookup of a packet that the node sends. */
  send(at: RoutingPoint, { mark, ...unmarked }: Packet, egress: Egress, readTtl?: TtlReader): FilterStep[] {
    const socketMark = mark === undefined ? undefined : { hostname: this.hostname, mark: toMark(mark) }
    const packet = { ...unmarked, nodeMark: unmarked.nodeMark ?? socketMark }
    return listBranches((choose) => this.run(['output'], { at, egress, readTtl }, packet, choose))
  }

  /** @param readTtl a router has already taken one from the TTL */
  transmit(at: RoutingPoint, packet: Packet, egress: Egress, readTtl?: TtlReader): FilterStep[] {
    const hooks = (['forward', 'postrouting', 'egress'] as const).slice(at.ingress === undefined ? 1 : 0)
    return listBranches((choose) => this.run(hooks, { at, egress, readTtl }, packet, choose))
  }

  deliver(at: RoutingPoint, packet: Packet, readTtl?: TtlReader): FilterStep[] {
    const place = { at: { ...at, ingress: at.ingress ?? 'lo' }, readTtl }
    return listBranches((choose) => this.run(['input'], place, packet, choose))
  }

  /** Without `choose`, a random choice is undecided. */
  run(
    hooks: readonly Hook[],
    place: FilterPlace,
    first: Packet,
    choose: Chooser = () => undefined,
  ): FilterStep {
    const { hostname } = this
    let step: FilterStep = { packet: first, warnings: [] }
    for (const hook of hooks)
      step = chainSteps(step, (packet) => {
        const { trackedBy = [], request } = packet
        const isNew = isIpHook(hook) && !trackedBy.includes(hostname)
        const tracked = isNew ? { ...packet, trackedBy: [...trackedBy, hostname] } : packet
        const isActive = this.ruleset.hooks.has(hook) || request?.translations.some(this.isOwn)
        return isActive ? this.runHook(hook, place, tracked, choose) : { packet: tracked, warnings: [] }
      })
    return step
  }

  /** Lists the clamps that may change a SYN. */
  listClamps(place: FilterPlace, syn: Packet): MssClamp[] {
    return selectSideEffects(
      this.ruleset.clamps,
      this.toFilterPacket('forward', place, syn, () => undefined),
    )
  }

  /** False if no rule can replace the TTL of the packets between two addresses, wherever it sees them. */
  maySetTtl(source: string | undefined, destination: string): boolean {
    const { hostname, ruleset } = this
    if (ruleset.ttlSetters.length === 0) return false
    const packet: Packet = { source, destination, transport: { protocol: 'any' } }
    const seen = this.toFilterPacket('forward', { at: { hostname, vrf: 'default' } }, packet, () => undefined)
    return selectSideEffects(ruleset.ttlSetters, { ...seen, input: undefined, output: undefined }).length > 0
  }

  /** True if the node has a route back to a source: if `isStrict`, through the interface that received it. */
  hasReverseRoute(at: RoutingPoint, { source, destination }: Packet, isStrict: boolean, mark: Mark): Truth {
    const { network, hostname } = this
    if (!source || source === UNBOUND_SOURCE || at.ingress === undefined || at.vrf !== 'default')
      return undefined
    if (at.ingress === 'lo' || isLinkLocal(source)) return true
    if (network.findRoutingBlocker(source, hostname)) return undefined
    const route = network.getRouter(hostname).findReverseRoute(at, source, destination || undefined, mark)
    if (route === 'unknown' || route?.type === 'local') return undefined
    if (route?.type !== 'unicast') return false
    if (!isStrict || route.nextHops.some((hop) => !hop || hop.interface === at.ingress)) return true
    if (getIpVersion(source) === 4) return false
    // In IPv6, a route for the same prefix with a worse metric counts too.
    const prefix = network.getRoutes(hostname)!.lookUp('default', source)?.prefix.text ?? ''
    const nextHops = network
      .findRows(routeTable, hostname, 'prefix', prefix)
      .flatMap((row) => toListItems(row.nexthops))
    return nextHops.some((hop) => hop.split(' ').includes(at.ingress!)) ? undefined : false
  }

  private readonly isOwn = (one: { readonly hostname: string }): boolean => one.hostname === this.hostname

  private runHook(hook: Hook, place: FilterPlace, before: Packet, choose: Chooser): FilterStep {
    const { hostname } = this
    const seen = this.toFilterPacket(hook, place, before, choose)
    const listAddresses = () => this.listInterfaceAddresses(hook, place.at, before, place.egress)
    const result = evaluateHook(this.ruleset, hook, seen, listAddresses)
    if (result.drop) {
      const rule = this.describe(result.drop, seen)
      const bypass = findBypass(this.network, this.ruleset.virtualServices, place.at, before, seen)
      return bypass
        ? { packet: before, warnings: [pathWarnings.create('drop-bypassed', { ...rule, bypass })] }
        : { packet: before, warnings: [], stop: toDrop('filter-rule', rule) }
    }
    const { translation, doubt, rewrite, routeMark } = result
    const guess = result.guess && this.describe(result.guess)
    const limit = result.limit && this.describe(result.limit)
    const warnings = doubt ? [pathWarnings.create('filter-unverified', this.describe(rewrite ?? doubt))] : []
    let packet = this.applyChanges(before, seen, result)
    if (translation) {
      const { side, to, by } = translation
      const address = typeof to.port === 'number' ? `${to.ip} port ${to.port}` : `${to.ip}`
      warnings.push(pathWarnings.create('translated', { ...this.describe(by, seen), side, address }))
      packet = { ...packet, translations: [...(packet.translations ?? []), { ...translation, hostname }] }
    }
    if (guess) packet = { ...packet, doubts: { guess, ...packet.doubts } }
    // Masquerading a node's own packet leaves the address of its interface.
    const isOwn = rewrite && hook === 'postrouting' && place.at.ingress === undefined && !translation
    if (rewrite && !(isOwn && listAddresses().includes(packet.source ?? ''))) {
      const side = hook === 'postrouting' || hook === 'input' ? 'source' : 'destination'
      packet = { ...packet, doubts: { [side]: this.describe(rewrite), ...packet.doubts } }
      if (side === 'source') packet = { ...packet, source: undefined }
    }
    return { packet, warnings, guess, limit, isRerouted: routeMark !== undefined }
  }

  private applyChanges(before: Packet, seen: FilterPacket, { packet: after, routeMark }: HookResult): Packet {
    const { hostname } = this
    const { source, destination = '', sourcePort, destinationPort, mark, connectionMark, isUntracked } = after
    let packet = before
    if (SOCKET_FIELDS.some((field) => after[field] !== seen[field]))
      packet = {
        ...packet,
        source,
        destination,
        transport: { ...getTransport(packet), sourcePort, destinationPort },
      }
    if (routeMark || !isDeepStrictEqual(mark, seen.mark))
      packet = { ...packet, nodeMark: { hostname, mark, ...(routeMark && { routeMark }) } }
    if (isUntracked === seen.isUntracked && isDeepStrictEqual(connectionMark, seen.connectionMark))
      return packet
    const others = packet.connections?.filter((one) => !this.isOwn(one)) ?? []
    return { ...packet, connections: [...others, { hostname, mark: connectionMark, isUntracked }] }
  }

  private toFilterPacket(hook: Hook, place: FilterPlace, packet: Packet, choose: Chooser): FilterPacket {
    const { hostname, network, isOwn } = this
    const { at, egress, bridgePorts, isTagged = false } = place
    const { resolution, request, nodeMark } = packet
    const version = getIpVersion(packet.destination || (packet.source ?? ''))
    const { protocol, sourcePort, destinationPort, ipProtocol, isLongLived, message } = getTransport(packet)
    // Depending on the hook and on the kernel, rules see the interface or the device of its VRF.
    const toNames = (name: string) =>
      name === '' || at.vrf === 'default' || !isIpHook(hook) ? [name] : [name, at.vrf]
    const output = egress ? egress.interface : ''
    const connection = packet.connections?.find(isOwn)
    const isArp = resolution && version === 4
    return {
      ...{ hook, version, resolution, bridgePorts, isTagged },
      // The connection of a tunnel has made its choices.
      choose: isLongLived ? () => undefined : choose,
      source: packet.source === UNBOUND_SOURCE ? undefined : packet.source || undefined,
      destination: packet.destination || undefined,
      protocol:
        protocol === 'any'
          ? ipProtocol
          : isArp
            ? 0
            : PROTOCOLS[protocol === 'icmp' && version === 6 ? 'icmpv6' : protocol],
      message,
      sourcePort,
      destinationPort,
      size: isArp ? undefined : resolution ? NEIGHBOR_DISCOVERY_BYTES : getPacketSize(packet),
      readTtl: place.readTtl,
      isReply: protocol === 'any' ? undefined : request !== undefined,
      state: this.findState(packet),
      isUntracked: connection ? connection.isUntracked : resolution !== undefined,
      mark: nodeMark && isOwn(nodeMark) ? nodeMark.mark : this.getInitialMark(),
      connectionMark: (connection ?? request?.connections?.find(isOwn))?.mark ?? NO_MARK,
      translations: [...(packet.translations ?? []), ...(request?.translations ?? [])].filter(isOwn),
      // Old kernels show postrouting no input interface.
      input:
        (hook === 'postrouting' || hook === 'bridge-postrouting') && at.ingress
          ? [at.ingress, '', at.vrf]
          : toNames(at.ingress ?? ''),
      output: output === undefined ? undefined : toNames(output),
      hasReverseRoute: (isStrict, mark) => this.hasReverseRoute(at, packet, isStrict, mark),
      isLocal: (ip) => (at.vrf === 'default' ? this.isLocal(ip) : undefined),
      listSwitchPorts: (name) => network.settings.listSwitchPorts(hostname, name),
    }
  }

  private getInitialMark(): Mark {
    return this.network.settings.mayMarkUnseen(this.hostname) ? UNKNOWN_MARK : NO_MARK
  }

  /** A node that has not seen the request takes its reply for an invalid packet or, in UDP, for a new one. */
  private findState(packet: Packet): FilterPacket['state'] {
    const { protocol, isLongLived, message } = getTransport(packet)
    if (!packet.request) return isLongLived ? undefined : 'new'
    const { alwaysTrackedBy, everTrackedBy, connections } = packet.request
    const { isUntracked } = connections?.find(this.isOwn) ?? { isUntracked: false }
    if (isUntracked === false && alwaysTrackedBy.includes(this.hostname))
      return message === 'too-big' ? 'related' : 'established'
    if (!isUntracked && (!everTrackedBy || everTrackedBy.includes(this.hostname))) return undefined
    return protocol === 'udp' ? 'new' : 'invalid'
  }

  private isLocal(ip: string): boolean | undefined {
    if (this.network.findBlocker(this.hostname, addressTable)) return undefined
    return this.network
      .rows(addressTable, this.hostname)
      .some((row) => String(row.address).startsWith(`${ip}/`))
  }

  private listInterfaceAddresses(
    hook: Hook,
    at: RoutingPoint,
    packet: Packet,
    egress?: Egress,
  ): readonly string[] {
    const name = hook === 'postrouting' ? egress?.interface : hook === 'prerouting' ? at.ingress : undefined
    if (name === undefined) return []
    const version = getIpVersion(packet.destination)
    return listSourceAddresses(
      this.network,
      at,
      version,
      name,
      egress && (egress.gateway ?? packet.destination),
    )
  }

  /** @param packet names its Kubernetes service, unless the node has already translated it */
  private describe({ chain, rule }: RuleRef, packet?: FilterPacket): NodeRule {
    const shorten = (text: string) =>
      text.length > MAX_RULE_CHARS ? `${text.slice(0, MAX_RULE_CHARS)}...` : text
    const service = packet && !packet.isReply && this.ruleset.services?.findName(packet)
    return {
      hostname: this.hostname,
      chain: shorten(chain),
      rule: shorten(rule),
      ...(service && { service }),
    }
  }
}

/** Runs the next hooks, unless the packet is already dropped. */
export function chainSteps(first: FilterStep, next: (packet: Packet) => FilterStep): FilterStep {
  if (first.stop) return first
  const second = next(first.packet)
  return {
    ...second,
    warnings: [...first.warnings, ...second.warnings],
    guess: first.guess ?? second.guess,
    limit: first.limit ?? second.limit,
  }
}
