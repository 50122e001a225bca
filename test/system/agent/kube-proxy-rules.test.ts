import { execFileSync } from 'node:child_process'
import { beforeEach, expect, it } from 'vitest'
import { findNetworkBlocker } from '../../../lab/cluster/netns.ts'
import { condenseKubeRules } from '../../../src/collect/linux/filter/kube-proxy/output.ts'
import { linuxKubeServiceTable } from '../../../src/collect/linux/filter/kube-service.ts'
import { legacyIptablesSource, nftablesSource } from '../../../src/collect/linux/filter/netfilter.ts'
import { linuxRulesetTable, rulesetSource } from '../../../src/collect/linux/filter/ruleset.ts'
import { skip } from '../../setup/skip.ts'
import { collectKubeProxy, KUBE_PROXY_MODES, readKubeProxyRules } from '../../support/kube-proxy.ts'

const LOAD_COMMANDS = {
  iptables: 'iptables-nft-restore',
  'iptables-legacy': 'iptables-legacy-restore',
  nftables: 'nft -f -',
}
const FIREWALL = `nft 'add table inet fw; add chain inet fw in { type filter hook input priority 0; policy drop; }'`

beforeEach(() => {
  const blocker = findNetworkBlocker()
  if (blocker !== undefined) skip(blocker)
})

it.each(KUBE_PROXY_MODES)(
  "reads kube-proxy's rules from the kernel in the mode %s, and the others",
  (mode) => {
    // Only kube-proxy creates the counters of these rules.
    const rules = readKubeProxyRules(mode).replace(/^.*nfacct.*\n/gm, '')
    const script = `set -e; cat | ${LOAD_COMMANDS[mode]}; ${FIREWALL}; for one; do sh -c "$one"; printf '\\0'; done`
    const scripts = [nftablesSource, rulesetSource, legacyIptablesSource].map(({ argv }) => argv[2]!)
    const [counted, ...outputs] = execFileSync('unshare', ['--net', 'sh', '-c', script, 'sh', ...scripts], {
      input: rules,
      encoding: 'utf8',
    })
      .split('\0')
      .map(condenseKubeRules)
    const expected = collectKubeProxy(mode, rules)
    expect(linuxKubeServiceTable.parse(outputs)).toEqual(expected.services)
    expect(linuxRulesetTable.parse(outputs)).toEqual(
      expect.arrayContaining([
        ...expected.ruleset,
        expect.objectContaining({ tableName: 'fw', policy: 'drop' }),
      ]),
    )
    expect(counted).toContain('table inet fw')
    expect(counted).not.toMatch(/KUBE-SEP-|table ip kube-proxy/)
  },
)
