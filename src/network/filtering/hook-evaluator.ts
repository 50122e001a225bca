import { type ChainVerdict, evaluateChain } from './chain-evaluator.ts'
import { PROTOCOLS } from './fields.ts'
import type { Mark } from './marks.ts'
import {
  type FilterPacket,
  isArp,
  type NatAction,
  type RuleRef,
  type SocketAddress,
  type Translation,
} from './rule.ts'
import type { BaseChain, Ruleset } from './ruleset.ts'

type IpHook = 'prerouting' | 'input' | 'forward' | 'output' | 'postrouting'
export type Hook = IpHook | 'ingress' | 'egress' | `bridge-${IpHook}` | 'arp-input' | 'arp-output'

/** False for the hooks that see frames, and run without connection tracking. */
export const isIpHook = (hook: Hook): boolean =>
  hook !== 'ingress' && hook !== 'egress' && !hook.includes('-')

/** Lists the addresses that masquerade or redirect may choose. */
type AddressLister = () => readonly string[]

export interface HookResult {
  packet: FilterPacket
  drop?: RuleRef
  /** The first rule that may drop or change the packet. */
  doubt?: RuleRef
  /** The first rule that may have changed its headers. Nothing is certain after it. */
  rewrite?: RuleRef
  /** The undecided rule on which it depends whether the destination is translated as in this result. */
  guess?: RuleRef
  /** Set if some rules were too many to collect or to follow. */
  limit?: RuleRef | undefined
  translation?: Translation
  /** Set if the node looks up the route of its own packet again, with this mark. */
  routeMark?: Mark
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
  listAddresses: AddressLister,
): HookResult {
  const result: HookResult = { packet }
  const ports = hook === 'ingress' ? packet.input : hook === 'egress' ? packet.output : undefined
  const otherFamilies = isArp(packet) ? ['ip', 'ip6', 'inet'] : [packet.version === 4 ? 'ip6' : 'ip']
  const chains = (ruleset.hooks.get(hook) ?? []).filter(
    ({ family, devices }) =>
      !otherFamilies.includes(family) &&
      (devices.length === 0 || devices.some((name) => ports?.includes(name))),
  )
  let notrack: RuleRef | undefined
  const run = (chain: BaseChain) => {
    const before = result.packet
    const isEarly = (hook === 'prerouting' || hook === 'output') && chain.priority <= CONNTRACK_PRIORITY
    const isStateless = isEarly || !isIpHook(hook) || before.isUntracked === undefined
    const state = isStateless ? undefined : before.isUntracked ? 'untracked' : before.state
    // At egress, the length includes the link-layer header.
    const size = hook === 'egress' ? undefined : before.size
    const verdict = evaluateChain(chain, { ...before, state, size }, ruleset.services)
    const { mark, connectionMark } = verdict.packet
    // `notrack` comes too late for a packet that has its connection.
    const { isUntracked } = isEarly || !isIpHook(hook) ? verdict.packet : before
    result.packet = { ...before, mark, connectionMark, isUntracked }
    if (chain.isRoute && JSON.stringify(mark) !== JSON.stringify(before.mark)) result.routeMark = mark
    if (isUntracked !== before.isUntracked) notrack ??= { chain: chain.name, rule: 'notrack' }
    if (verdict.type === 'drop' && !result.rewrite) result.drop ??= verdict.by
    if (verdict.type !== 'unknown') return verdict
    result.limit ??= verdict.endings.find(({ action }) => action.type === 'limit')?.by
    const guessed = chain.isNat && NAT_POINTS[hook]?.side === 'destination' && guessEnding(chain, verdict)
    addDoubt(result, verdict.by, verdict.mayRewrite && !guessed)
    if (guessed) result.guess ??= verdict.by
    return guessed || verdict
  }
  const point = NAT_POINTS[hook]
  const filters = chains.filter(({ isNat }) => !isNat)
  const early = filters.filter(({ priority }) => !point || priority <= point.priority)
  for (const chain of early) if (!result.drop) run(chain)
  if (!point || result.drop) return result
  const { isUntracked } = result.packet
  if (packet.isReply) reverseTranslation(result, point.side, notrack)
  // Only the first packet of a connection sees the NAT chains, and the first translation ends them.
  else if (!isUntracked)
    for (const chain of chains.filter(({ isNat }) => isNat)) {
      const verdict = run(chain)
      if (verdict.type === 'nat') translate(result, verdict.action, verdict.by, listAddresses)
      if (verdict.type === 'nat' && isUntracked === undefined) addDoubt(result, verdict.by, true)
      if (verdict.type !== 'accept') break
    }
  if (hook === 'output' && result.packet.destination !== packet.destination)
    result.routeMark = result.packet.mark
  for (const chain of filters.slice(early.length)) if (!result.drop) run(chain)
  return result
}

/** Picks one of the ways in which a NAT chain may end, unless one of them is not modeled. */
function guessEnding(
  chain: BaseChain,
  verdict: ChainVerdict & { type: 'unknown' },
): ChainVerdict | undefined {
  const { endings, packet } = verdict
  if (endings.some(({ action }) => action.type !== 'nat' && action.type !== 'accept')) return undefined
  const ending = endings[packet.choose(chain, endings.length) ?? -1]
  if (ending?.action.type === 'nat') return { type: 'nat', action: ending.action, by: ending.by, packet }
  return ending && { type: 'accept', by: ending.by, packet }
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
  listAddresses: AddressLister,
): void {
  const { packet } = result
  const from = readSide(packet, side)
  const candidates = ip === 'interface' ? listAddresses() : [ip ?? from.ip]
  const isOtherVersion = candidates[0] !== undefined && candidates[0].includes(':') !== (packet.version === 6)
  if (candidates.length !== 1 || isOtherVersion) addDoubt(result, by, true)
  if (candidates.length === 0 || isOtherVersion) return
  const hasPorts = packet.protocol === PROTOCOLS.tcp || packet.protocol === PROTOCOLS.udp
  const to = { ip: candidates[0], port: hasPorts ? (port ?? from.port) : from.port }
  if (to.ip === from.ip && to.port === from.port) return
  result.translation = { side, from, to, by }
  result.packet = {
    ...writeSide(packet, side, to),
    translations: [...packet.translations, result.translation],
  }
}

/** The destination of a reply is the translated source of the request, and the other way around. */
function reverseTranslation(result: HookResult, side: NatAction['side'], notrack: RuleRef | undefined): void {
  const { packet } = result
  const found = packet.translations.find((one) => one.side !== side && one.to.ip === packet[side])
  if (!found) return
  // Without its connection, a reply keeps the addresses that its client does not know.
  if (packet.isUntracked && side === 'destination') result.drop = notrack ?? found.by
  else if (packet.isUntracked !== false) addDoubt(result, notrack ?? found.by, false)
  if (!packet.isUntracked) result.packet = writeSide(packet, side, found.from)
}
