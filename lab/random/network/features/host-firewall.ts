import { PROBE_PORT } from '../../recording.ts'
import { type Feature, formatTable } from './feature.ts'

const ICMP_RULES = {
  4: ['icmp type echo-request accept'],
  6: ['icmpv6 type echo-request accept', 'icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } accept'],
}

/** Hosts drop what they do not expect. */
export const hostFirewall: Feature = {
  name: 'host-firewall',
  share: 0.35,
  needsNftables: true,
  apply(draft) {
    for (const { ruleset } of draft.pickSome('host firewall', draft.hosts))
      ruleset.push(
        formatTable('inet host', {
          input: [
            'type filter hook input priority 0; policy drop;',
            'iifname { "lo", "eth0" } accept',
            'ct state established,related accept',
            ...draft.plan.versions.flatMap((version) => ICMP_RULES[version]),
            `tcp dport ${PROBE_PORT} accept`,
          ],
        }),
      )
  },
}
