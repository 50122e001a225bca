import { defineScriptSource } from '../../../tables/core/source-definitions.ts'
import type { NetfilterChain } from './netfilter.ts'

/**
 * Lists the `filter` table of legacy ebtables, which holds the MAC ACLs of Cumulus Linux. Elsewhere it runs
 * only if the module is loaded, because a listing would load it. The rules of ebtables-nft are in nftables.
 */
export const legacyEbtablesSource = {
  ...defineScriptSource(
    'ebtables',
    `program=$(command -v ebtables-legacy || command -v ebtables) || exit 0
case $("$program" --version) in *nf_tables*) exit 0 ;; esac
{ error=$("$program" -L 2>&1 >&3); } 3>&1 && exit
case $error in *"doesn't support"*) exit 0 ;; esac
echo "$error" >&2
exit 1`,
  ),
  requiresAnyOf: ['/sys/module/ebtable_filter/initstate', '/etc/cumulus/switchd.conf'],
}

/** Parses the output of `legacyEbtablesSource`. */
export function parseEbtablesChains(output = ''): NetfilterChain[] {
  return output.split(/^(?=Bridge chain: )/m).flatMap((section) => {
    const [head = '', ...lines] = section.trim().split('\n')
    const [, name, policy] = /^Bridge chain: (\S+), .*policy: (\w+)/.exec(head) ?? []
    if (name === undefined) return []
    // Unlike in iptables, a user's chain has a policy too, so it is written as a last rule.
    const rules = [...lines, `-j ${policy}`].map((text) => ({ text: text.trim(), packets: undefined }))
    const base = /^(INPUT|FORWARD|OUTPUT)$/.test(name) && { hook: name.toLowerCase() }
    return { kind: 'ebtables', family: 'bridge', table: 'filter', name, rules, ...base }
  })
}
