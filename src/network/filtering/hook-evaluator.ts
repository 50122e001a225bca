import { evaluateChain, type RuleRef } from './chain-evaluator.ts'
import { PROTOCOLS } from './fields.ts'
import type { FilterPacket, NatAction, Port } from './rule.ts'
import type { BaseChain, Ruleset } from './ruleset.ts'

export type Hook = 'ingress' | 'prerouting' | 'input' | 'forward' | 'output' | 'postrouting' | 'egress'

interface SocketAddress {
  readonly ip: string | undefined
  readonly port: Port
}

/** What NAT did to one side of the first packet of a connection. */
export interface Translation {
  readonly side: NatAction['side']
  readonly from: SocketAddress
  readonly to: SocketAddress
  readonly by: RuleRef
}

export interface HookContext {
  /** For a reply: what this node did to the request. */
  readonly reversed: readonly Translation[]
  /** Lists the addresses that masquerade or redirect may choose. */
  listInterfaceAddresses(): readonly string[]
}

export interface HookResult {
  packet: FilterPacket
  drop?: RuleRef
  /** The first rule that may drop or change the packet. */
  doubt?: RuleRef
  /** The first rule that may have changed its headers. Nothing is certain after it. */
  rewrite?: RuleRef
  translation?: Translation
}

const CONNTRACK_PRIORITY = -200
/** The kernel runs all NAT chains of a hook at one priority. Their own only orders them. */
const NAT_POINTS: Partial<Record<Hook, { readonly side: NatAction['side']; readonly priority: number }>> = {
  prerouting: { side: 'destination', priority: -100 },
  output: { side: 'destination', priority: -100 },
  input: { side: 'source', priority: 100 },
  postrouting: { side: 'source', priority: 100 },
}

/** Runs the chains of a hook in order of priority. An accepted packet goes on to the next chain. */
export function evaluateHook(
  ruleset: Ruleset,
  hook: Hook,
  packet: FilterPacket,
  context: HookContext,
): HookResult {
  const result: HookResult = { packet }
  const ports = hook === 'ingress' ? packet.input : hook === 'egress' ? packet.output : undefined
  const chains = (ruleset.hooks.get(hook) ?? []).filter(
    ({ family, devices }) =>
      family !== (packet.version === 4 ? 'ip6' : 'ip') &&
      (devices.length === 0 || devices.some((name) => ports?.includes(name))),
  )
  const run = (chain: BaseChain) => {
    const isEarly = (hook === 'prerouting' || hook === 'output') && chain.priority <= CONNTRACK_PRIORITY
    const isStateless = ruleset.hasUntracked || isEarly || ports !== undefined
    const seen = isStateless ? { ...result.packet, state: undefined } : result.packet
    // At egress, the length includes the link-layer header.
    const verdict = evaluateChain(chain, hook === 'egress' ? { ...seen, size: undefined } : seen)
    if (verdict.type === 'drop' && !result.rewrite) result.drop ??= verdict.by
    if (verdict.type === 'unknown') addDoubt(result, verdict.by, verdict.mayRewrite)
    return verdict
  }
  const point = NAT_POINTS[hook]
  const filters = chains.filter(({ isNat }) => !isNat)
  const early = filters.filter(({ priority }) => !point || priority <= point.priority)
  for (const chain of early) if (!result.drop) run(chain)
  if (!point || result.drop) return result
  if (packet.isReply) reverseTranslation(result, point.side, context.reversed)
  // Only the first packet of a connection sees the NAT chains, and the first translation ends them.
  else
    for (const chain of chains.filter(({ isNat }) => isNat)) {
      const verdict = run(chain)
      if (verdict.type === 'nat') translate(result, verdict.action, verdict.by, context)
      if (verdict.type !== 'accept') break
    }
  for (const chain of filters.slice(early.length)) if (!result.drop) run(chain)
  return result
}

function addDoubt(result: HookResult, rule: RuleRef, mayRewrite: boolean): void {
  result.doubt ??= rule
  if (mayRewrite) result.rewrite ??= rule
}

const readSide = (packet: FilterPacket, side: NatAction['side']): SocketAddress => ({
  ip: packet[side],
  port: packet[`${side}Port`],
})

const writeSide = (
  packet: FilterPacket,
  side: NatAction['side'],
  { ip, port }: SocketAddress,
): FilterPacket => ({
  ...packet,
  [side]: ip,
  [`${side}Port`]: port,
})

function translate(
  result: HookResult,
  { side, ip, port }: NatAction,
  by: RuleRef,
  context: HookContext,
): void {
  const { packet } = result
  const from = readSide(packet, side)
  const candidates = ip === 'interface' ? context.listInterfaceAddresses() : [ip ?? from.ip]
  const isOtherVersion = candidates[0] !== undefined && candidates[0].includes(':') !== (packet.version === 6)
  if (candidates.length !== 1 || isOtherVersion) addDoubt(result, by, true)
  if (candidates.length === 0 || isOtherVersion) return
  const hasPorts = packet.protocol === PROTOCOLS.tcp || packet.protocol === PROTOCOLS.udp
  const to = { ip: candidates[0], port: hasPorts ? (port ?? from.port) : from.port }
  if (to.ip === from.ip && to.port === from.port) return
  result.translation = { side, from, to, by }
  result.packet = { ...writeSide(packet, side, to), ...(side === 'destination' && { isDnat: true }) }
}

/** The destination of a reply is the translated source of the request, and the other way around. */
function reverseTranslation(result: HookResult, side: NatAction['side'], all: readonly Translation[]): void {
  const found = all.find((one) => one.side !== side && one.to.ip === result.packet[side])
  if (found) result.packet = writeSide(result.packet, side, found.from)
}
