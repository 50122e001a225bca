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
  },
}
