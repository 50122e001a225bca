import { PROBE_PORT } from '../../recording.ts'
import { type Feature, formatTable } from './feature.ts'

/** A gateway lets everything out of its LAN, and only replies, pings and one TCP port into it. */
export const lanFirewall: Feature = {
  name: 'lan-firewall',
  share: 0.35,
  needsNftables: true,
  apply(draft) {
    for (const { name, members } of draft.pickSome('LAN firewall', draft.lans)) {
      const { node, device } = members[0]!
      node.ruleset.push(
        formatTable(`inet ${name}`, {
          forward: [
            'type filter hook forward priority 0;',
            `oifname "${device}" iifname != "${device}" jump inbound`,
          ],
          inbound: [
            'ct state established,related accept',
            ...draft.plan.versions.map(
              (version) => `${version === 4 ? 'icmp' : 'icmpv6'} type echo-request accept`,
            ),
            `tcp dport ${draft.random(`open port ${name}`).pick([PROBE_PORT, PROBE_PORT, 22])} accept`,
            'drop',
          ],
        }),
      )
    }
  },
}
