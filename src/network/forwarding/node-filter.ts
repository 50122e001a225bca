import { hash } from 'node:crypto'
import type { StoredRow } from '../../tables/core/table.ts'
import { addressTable } from '../../tables/l3/address.ts'
import type { RuleRef } from '../filtering/chain-evaluator.ts'
import { PROTOCOLS } from '../filtering/fields.ts'
import { evaluateHook, type Hook } from '../filtering/hook-evaluator.ts'
import type { FilterPacket } from '../filtering/rule.ts'
import { compileRuleset, type Ruleset } from '../filtering/ruleset.ts'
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
import { listSourceAddresses } from './source-address.ts'

/** What some hooks of a node do with a packet. */
export interface FilterStep {
  readonly packet: Packet
  readonly stop?: PathStop | undefined
  /** The translations, and the rules that cannot be evaluated. */
  readonly warnings: readonly PathWarning[]
}

/** The interface that a packet leaves by, and its next hop. The interface is undefined for another VRF. */
export interface Egress {
  readonly interface: string | undefined
  readonly gateway?: string | undefined
}

const MAX_RULE_CHARS = 200
const rulesets = new WeakMap<object, Ruleset>()

const rulesetsByDigest = new Map<string, WeakRef<Ruleset>>()
const collected = new FinalizationRegistry<string>((digest) => {
  if (!rulesetsByDigest.get(digest)?.deref()) rulesetsByDigest.delete(digest)
})

/** Compiles each version of a node's rows once. Hosts with the same rules share the result. */
export function readRuleset(rows: readonly StoredRow[]): Ruleset {
  const known = rulesets.get(rows)
  if (known) return known
  const plain = rows.map(({ row }) => row)
  const digest = hash('sha256', JSON.stringify(plain), 'base64')
  let ruleset = rulesetsByDigest.get(digest)?.deref()
  if (!ruleset) {
    ruleset = compileRuleset(plain, digest)
    rulesetsByDigest.set(digest, new WeakRef(ruleset))
    collected.register(ruleset, digest)
  }
  rulesets.set(rows, ruleset)
  return ruleset
}

/** Takes a packet through the netfilter hooks of one node. An empty address stands for any. */
export class NodeFilter {
  private readonly network: NetworkTables
  private readonly hostname: string
  readonly ruleset: Ruleset

  constructor(network: NetworkTables, hostname: string, ruleset: Ruleset) {
    this.network = network
    this.hostname = hostname
    this.ruleset = ruleset
  }

  /** Before the route lookup of a received packet. */
  receive(at: RoutingPoint, packet: Packet): FilterStep {
    return this.run(['ingress', 'prerouting'], at, packet)
  }

  /** After the first route lookup of a packet that the node sends. A new destination needs another. */
  send(at: RoutingPoint, packet: Packet, egress: Egress): FilterStep {
    return this.run(['output'], at, packet, egress)
  }

  transmit(at: RoutingPoint, packet: Packet, egress: Egress): FilterStep {
    const hooks = ['forward', 'postrouting', 'egress'] as const
    return this.run(at.ingress === undefined ? hooks.slice(1) : hooks, at, packet, egress)
  }

  deliver(at: RoutingPoint, packet: Packet): FilterStep {
    return this.run(['input'], { ...at, ingress: at.ingress ?? 'lo' }, packet)
  }

  /** At a port that the frame only crosses. */
  crossPort(hook: 'ingress' | 'egress', port: string, packet: Packet): FilterStep {
    const at = { hostname: this.hostname, vrf: 'default', ingress: hook === 'ingress' ? port : undefined }
    return this.run([hook], at, packet, { interface: port })
  }

  private run(hooks: readonly Hook[], at: RoutingPoint, first: Packet, egress?: Egress): FilterStep {
    const { hostname } = this
    const warnings: PathWarning[] = []
    let packet = first
    for (const hook of hooks) {
      const isPortHook = hook === 'ingress' || hook === 'egress'
      if (!isPortHook && !packet.trackedBy?.includes(hostname))
        packet = { ...packet, trackedBy: [...(packet.trackedBy ?? []), hostname] }
      const reversed = packet.request?.translations.filter((one) => one.hostname === hostname) ?? []
      if (!this.ruleset.hooks.has(hook) && reversed.length === 0) continue
      const seen = this.toFilterPacket(hook, at, packet, egress)
      const result = evaluateHook(this.ruleset, hook, seen, {
        reversed,
        listInterfaceAddresses: () => this.listInterfaceAddresses(hook, at, packet, egress),
      })
      if (result.drop) return { packet, warnings, stop: toDrop('filter-rule', this.describe(result.drop)) }
      const { translation, doubt, rewrite } = result
      if (doubt) warnings.push(pathWarnings.create('filter-unverified', this.describe(rewrite ?? doubt)))
      if (result.packet !== seen) {
        const { source, destination = '', sourcePort, destinationPort } = result.packet
        const transport = { ...getTransport(packet), sourcePort, destinationPort }
        packet = { ...packet, source, destination, transport }
      }
      if (translation) {
        const { side, to, by } = translation
        const address = typeof to.port === 'number' ? `${to.ip} port ${to.port}` : `${to.ip}`
        warnings.push(pathWarnings.create('translated', { ...this.describe(by), side, address }))
        packet = { ...packet, translations: [...(packet.translations ?? []), { ...translation, hostname }] }
      }
      if (!rewrite) continue
      // Masquerading a node's own packet, as kube-proxy may, leaves the address of its interface.
      const isOwn = hook === 'postrouting' && at.ingress === undefined && !translation
      if (isOwn && this.listInterfaceAddresses(hook, at, packet, egress).includes(packet.source ?? ''))
        continue
      const side = hook === 'postrouting' || hook === 'input' ? 'source' : 'destination'
      packet = { ...packet, doubts: { [side]: this.describe(rewrite), ...packet.doubts } }
      if (side === 'source') packet = { ...packet, source: undefined }
    }
    return { packet, warnings }
  }

  private toFilterPacket(hook: Hook, at: RoutingPoint, packet: Packet, egress?: Egress): FilterPacket {
    const { hostname } = this
    const version = getIpVersion(packet.destination || (packet.source ?? ''))
    const { protocol, sourcePort, destinationPort } = getTransport(packet)
    const isPortHook = hook === 'ingress' || hook === 'egress'
    // Depending on the hook and on the kernel, rules see the interface or the device of its VRF.
    const toNames = (name: string) =>
      name === '' || at.vrf === 'default' || isPortHook ? [name] : [name, at.vrf]
    const output = egress ? egress.interface : ''
    const translations = [...(packet.translations ?? []), ...(packet.request?.translations ?? [])]
    const state = this.findState(packet)
    const isDnat = translations.some((one) => one.hostname === hostname && one.side === 'destination')
    return {
      version,
      source: packet.source === UNBOUND_SOURCE ? undefined : packet.source || undefined,
      destination: packet.destination || undefined,
      protocol:
        protocol === 'any'
          ? undefined
          : PROTOCOLS[protocol === 'icmp' && version === 6 ? 'icmpv6' : protocol],
      sourcePort,
      destinationPort,
      size: getPacketSize(packet),
      isReply: protocol === 'any' ? undefined : packet.request !== undefined,
      state,
      isDnat: isDnat || (packet.doubts?.destination || !state ? undefined : false),
      // Old kernels show postrouting no input interface.
      input: hook === 'postrouting' && at.ingress ? [at.ingress, '', at.vrf] : toNames(at.ingress ?? ''),
      output: output === undefined ? undefined : toNames(output),
      isLocal: (ip) => (at.vrf === 'default' ? this.isLocal(ip) : undefined),
      listSwitchPorts: (name) => this.network.settings.listSwitchPorts(hostname, name),
    }
  }

  /** A node that has not seen the request takes its reply for an invalid packet or, in UDP, for a new one. */
  private findState(packet: Packet): FilterPacket['state'] {
    const { protocol, isLongLived } = getTransport(packet)
    if (!packet.request) return isLongLived ? undefined : 'new'
    const { alwaysTrackedBy, everTrackedBy } = packet.request
    if (alwaysTrackedBy.includes(this.hostname)) return 'established'
    if (!everTrackedBy || everTrackedBy.includes(this.hostname)) return undefined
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

  private describe({ chain, rule }: RuleRef): NodeRule {
    const shorten = (text: string) =>
      text.length > MAX_RULE_CHARS ? `${text.slice(0, MAX_RULE_CHARS)}...` : text
    return { hostname: this.hostname, chain: shorten(chain), rule: shorten(rule) }
  }
}

/** Runs the next hooks, unless the packet is already dropped. */
export function chainSteps(first: FilterStep, next: (packet: Packet) => FilterStep): FilterStep {
  if (first.stop) return first
  const second = next(first.packet)
  return { ...second, warnings: [...first.warnings, ...second.warnings] }
}
