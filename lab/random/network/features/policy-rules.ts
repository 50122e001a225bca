import { type DraftNode, getVersion, type NetworkDraft, type Subnet } from '../draft.ts'
import { findNextHops, formatKernelRoute } from '../next-hops.ts'
import { type Feature, hasAny } from './feature.ts'

/** The gateway of a LAN routes the packets from that LAN by a table of their own. */
export const policyRules: Feature = {
  name: 'policy-rules',
  share: 0.25,
  isPossible: (plan) => !hasAny(plan, 'unnumbered'),
  apply(draft) {
    const lan = draft.shuffle('policy rules', draft.lans)[0]!
    const router = addPolicyTable(draft, lan, 101)
    for (const prefix of lan.prefixes)
      router.setup.push(`ip -${getVersion(prefix)} rule add pref 101 from ${prefix} lookup 101`)
  },
}

/** Gives the gateway of a LAN a table with a route to each LAN of another router. Returns the gateway. */
export function addPolicyTable(draft: NetworkDraft, lan: Subnet, table: number): DraftNode {
  const { node } = lan.members[0]!
  for (const { members, prefixes } of draft.lans) {
    const hops = findNextHops(draft, node, [members[0]!.node]).slice(-1)
    if (hops.length > 0)
      node.routes.push(...prefixes.map((one) => formatKernelRoute(one, hops, `table ${table}`)))
  }
  return node
}
