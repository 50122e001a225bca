import { type Feature, formatTable, hasAny } from './feature.ts'

/** The exit masquerades IPv4, and the provider has no route to the private addresses. */
export const nat: Feature = {
  name: 'nat',
  share: 0.7,
  needsNftables: true,
  isPossible: (plan) => hasAny(plan, 'provider') && plan.versions.includes(4),
  apply(draft) {
    const { node, device } = draft.exit!
    node.ruleset.push(
      formatTable('ip nat', {
        postrouting: [
          'type nat hook postrouting priority 100;',
          'oifname "eth0" accept',
          `oifname "${device}" ip saddr 10.0.0.0/8 masquerade`,
        ],
      }),
    )
  },
}
