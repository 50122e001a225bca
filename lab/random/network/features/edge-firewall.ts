import { getVersion, type NetworkDraft } from '../draft.ts'
import { hasExtendedMix } from '../mix.ts'
import { type Feature, formatTable, hasAny } from './feature.ts'

/** The exit lets everything out, and only replies in. */
export const edgeFirewall: Feature = {
  name: 'edge-firewall',
  // It comes with the provider.
  share: 0,
  needsNftables: true,
  isPossible: (plan) => hasAny(plan, 'provider'),
  apply(draft) {
    const { node, device } = draft.exit!
    node.ruleset.push(
      formatTable('inet edge', {
        forward: [
          'type filter hook forward priority 0; policy drop;',
          'ct state established,related accept',
          `iifname != "${device}" accept`,
        ],
      }),
    )
    if (hasExtendedMix(draft.plan)) addProviderHop(draft)
  },
}

/** The Internet lies behind the provider's router, so a packet whose TTL ends there must not reach it. */
function addProviderHop({ nodes }: NetworkDraft): void {
  const { loopbacks, ruleset } = nodes.find(({ role }) => role === 'provider')!
  const rules = loopbacks.map((ip) =>
    getVersion(ip) === 4 ? `ip daddr ${ip} ip ttl 1 drop` : `ip6 daddr ${ip} ip6 hoplimit 1 drop`,
  )
  ruleset.push(formatTable('inet internet', { input: ['type filter hook input priority 0;', ...rules] }))
}
