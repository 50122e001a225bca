import { formatIp, isRoutable } from '../../base/text/net/ip.ts'
import { toListItems } from '../../tables/core/table.ts'
import { getEndpointIp } from '../../tables/l3/kube-proxy/service-rules.ts'
import { IdentityCache } from '../memo/identity-cache.ts'
import { evaluateChain } from './chain-evaluator.ts'
import { UNKNOWN_MARK } from './marks.ts'
import type { FilterPacket } from './rule.ts'
import type { Ruleset } from './ruleset.ts'

/** A destination that a node may translate for some packet. */
export interface NatEntrance {
  readonly ip: string
  /** True for an address of the node. Any other may stand for a range. */
  readonly isLocal: boolean
  /** The addresses that it may become; undefined for one that is not known. */
  readonly targets: readonly (string | undefined)[]
}

const ANY_PACKET = {
  ...{ hook: 'prerouting', isUntracked: false, isReply: undefined, isTagged: false },
  ...{ source: undefined, protocol: undefined, sourcePort: undefined, destinationPort: undefined },
  ...{ size: undefined, input: undefined, output: undefined, bridgePorts: undefined, resolution: undefined },
  ...{ mark: UNKNOWN_MARK, connectionMark: UNKNOWN_MARK, translations: [], listSwitchPorts: () => [] },
  ...{ choose: () => undefined, hasReverseRoute: () => undefined },
} as const

const known = new IdentityCache<Ruleset, Map<string, readonly NatEntrance[]>>()

/**
 * Of the Kubernetes services, it lists only the node ports: see `listServiceEntrances`.
 * @param own the node's addresses of this IP version
 */
export function listNatEntrances(
  ruleset: Ruleset,
  version: 4 | 6,
  own: readonly string[],
): readonly NatEntrance[] {
  const byAddresses = known.get(ruleset, () => new Map())
  const key = `${version} ${own}`
  if (!byAddresses.has(key)) byAddresses.set(key, findEntrances(ruleset, version, own))
  return byAddresses.get(key)!
}

/** Reads the entrances from the rows, since a walk through the rules of 5,000 services takes seconds. */
export function listServiceEntrances({ services }: Ruleset): NatEntrance[] {
  return (services?.listRows() ?? []).flatMap(({ address, endpoints, localEndpoints }) => {
    const targets = [...toListItems(endpoints), ...toListItems(localEndpoints)].map(getEndpointIp)
    return typeof address === 'string' && targets.length > 0 ? { ip: address, isLocal: false, targets } : []
  })
}

function findEntrances(
  { hooks, listedBounds, services }: Ruleset,
  version: 4 | 6,
  own: readonly string[],
): NatEntrance[] {
  const chains = ['prerouting', 'output']
    .flatMap((hook) => hooks.get(hook) ?? [])
    .filter(({ isNat, family }) => isNat && family !== (version === 4 ? 'ip6' : 'ip'))
  const toEntrance = (ip: string): NatEntrance => {
    const packet: FilterPacket = {
      ...ANY_PACKET,
      state: 'new',
      version,
      destination: ip,
      isLocal: (one) => own.includes(one),
    }
    const targets = chains.flatMap((chain) => {
      const verdict = evaluateChain(chain, packet, services)
      const actions =
        verdict.type === 'unknown'
          ? verdict.endings.map(({ action }) => action)
          : verdict.type === 'nat'
            ? [verdict.action]
            : []
      return actions.flatMap((action): readonly (string | undefined)[] => {
        if (action.type === 'nat') return action.ip === 'interface' ? own : action.ip ? [action.ip] : []
        return action.type === 'accept' || action.type === 'drop' ? [] : [undefined]
      })
    })
    return { ip, isLocal: own.includes(ip), targets: [...new Set(targets)] }
  }
  const length = version === 4 ? 32 : 128
  const samples = (chains.length > 0 ? listedBounds : [])
    .filter((bits) => bits < 1n << BigInt(length) && bits >= 1n << 32n === (version === 6))
    .map((bits) => ({ version, bits, length }))
    .flatMap((address) => (isRoutable(address) ? formatIp(address) : []))
    .map(toEntrance)
  // A rule that names no destination translates them all, and the node's own addresses stand for those.
  const common = String(toEntrance(UNNAMED_ADDRESSES[version]).targets)
  const named = samples.filter(({ isLocal, targets }) => !isLocal && String(targets) !== common)
  return [...own.map(toEntrance), ...named].filter(({ targets }) => targets.length > 0)
}

/** Reserved addresses, which a rule selects only with a short prefix. */
const UNNAMED_ADDRESSES = { 4: '192.0.0.254', 6: '2001:2::fe' }
