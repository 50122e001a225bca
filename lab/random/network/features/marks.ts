import { PROBE_PORT } from '../../recording.ts'
import { type Feature, formatTable, hasAny } from './feature.ts'
import { addPolicyTable } from './policy-rules.ts'

/** The gateway of a LAN marks one kind of TCP traffic, and routes it by a table of its own. */
export const marks: Feature = {
  name: 'marks',
  share: 0.2,
  needsNftables: true,
  isPossible: (plan) => !hasAny(plan, 'unnumbered'),
  apply(draft) {
    const lan = draft.shuffle('marks', draft.lans)[0]!
    const router = addPolicyTable(draft, lan, 100)
    const port = draft.random('marked port').pick([PROBE_PORT, 443])
    for (const version of draft.plan.versions)
      router.setup.push(`ip -${version} rule add pref 100 fwmark 7 lookup 100`)
    router.ruleset.push(
      formatTable('inet marks', {
        prerouting: [
          'type filter hook prerouting priority -150;',
          'iifname "eth0" accept',
          `iifname "${lan.members[0]!.device}" tcp dport ${port} meta mark set 7`,
        ],
      }),
    )
  },
}
