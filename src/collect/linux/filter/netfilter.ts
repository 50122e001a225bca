import { compareStrings } from '../../../base/text/format/natural-sort.ts'
import { defineScriptSource, type ExecSource } from '../../../tables/core/source-definitions.ts'
import { condenseKubeRules, DEFINE_LIST_RULESET } from './kube-proxy/output.ts'
import { markOmittedExtensions, PRINT_EXTENSION_NOTES } from './omitted-extensions.ts'

const COUNTER_INTERVAL_MS = 15_000
/** Legacy iptables announces no changes. */
const LEGACY_INTERVAL_MS = 8000

/**
 * Prints the nftables ruleset, which includes the rules of iptables-nft. `-t` omits the elements of named
 * sets, which can number millions; old versions lack it. Without kernel support, `nft` counts as missing.
 * kube-proxy's tables are left to `rulesetSource`.
 */
export const nftablesSource: ExecSource = {
  ...defineScriptSource(
    'nftables',
    `if command -v nft >/dev/null; then
  ${DEFINE_LIST_RULESET}
  if { notes=$(list_ruleset -t 2>&1 >&3) || notes=$(list_ruleset 2>&1 >&3); } 3>&1; then
    ${PRINT_EXTENSION_NOTES}
    exit
  fi
  case $notes in *'not supported'*) exit 127 ;; esac
  echo "$notes" >&2
  exit 1
fi
command -v iptables-nft-save >/dev/null || exit 127
for save in iptables-nft-save ip6tables-nft-save; do
  if command -v $save >/dev/null; then echo "# $save" && $save -c || exit; fi
done`,
    {
      triggers: ['nftables'],
      isEventDriven: true,
      repeatAfterMs: (output) =>
        /counter packets .* (drop|reject)|(ct count|connlimit|#conn).* counter |^\[.* -j (DROP|REJECT)/m.test(
          output,
        )
          ? COUNTER_INTERVAL_MS
          : undefined,
    },
  ),
  subject: 'nftables',
}

/** Runs only if a legacy table is loaded. */
export const legacyIptablesSource: ExecSource = {
  ...defineScriptSource(
    'iptables',
    `for ip in ip ip6; do
  read -r _ 2>/dev/null </proc/net/\${ip}_tables_names || continue
  save=$(command -v \${ip}tables-legacy-save || command -v \${ip}tables-save) || exit 127
  case $($save --version 2>&1) in *nf_tables*) exit 127 ;; esac
  echo "# \${ip}tables-save" && $save -c || exit
done`,
    { repeatAfterMs: () => LEGACY_INTERVAL_MS },
  ),
  subject: 'iptables-legacy',
  requiresAnyOf: ['/proc/net/ip_tables_names', '/proc/net/ip6_tables_names'],
  condense: condenseKubeRules,
}

export interface NetfilterRule {
  /** The rule as its program prints it, without counters. */
  readonly text: string
  readonly packets: number | undefined
}

export interface NetfilterChain {
  readonly kind: 'nftables' | 'iptables' | 'ebtables'
  /** An nftables family: ip, ip6, inet, arp, bridge or netdev. */
  readonly family: string
  readonly table: string
  readonly name: string
  /** A base chain's hook and policy as its program prints them. */
  declaration?: string
  hook?: string
  devices?: readonly string[]
  hasDropPolicy?: boolean
  /** The packets that reached the policy. Only iptables counts them. */
  policyPackets?: number
  /** Set if the table is not attached to its hooks. */
  readonly isDormant?: boolean
  readonly rules: NetfilterRule[]
}

/** The table of the server's rate limiter. */
const OWN_TABLE = /^netq(_[\d.]+)?$/

/** Parses the output of `nftablesSource` or `legacyIptablesSource`. */
export function parseNetfilterChains(output = ''): NetfilterChain[] {
  const chains = /^# ip6?tables\S*-save/.test(output) ? parseIptablesSave(output) : parseRuleset(output)
  return chains.filter(({ table }) => !OWN_TABLE.test(table)).map(sortHealthChecks)
}

/** kube-proxy shuffles these rules whenever any service changes. If all accept, their order has no effect. */
function sortHealthChecks(chain: NetfilterChain): NetfilterChain {
  const { table, name, rules } = chain
  if (table !== 'filter' || name !== 'KUBE-NODEPORTS') return chain
  if (!rules.every(({ text }) => / (accept|-j ACCEPT)$/.test(text))) return chain
  return { ...chain, rules: rules.toSorted((a, b) => compareStrings(a.text, b.text)) }
}

function parseRuleset(output: string): NetfilterChain[] {
  const chains: NetfilterChain[] = []
  let table = { family: '', table: '', isDormant: false }
  let chain: NetfilterChain | undefined
  // A comment may span lines, which would otherwise be taken for rules.
  const unfolded = output.replace(/\s(?:comment|prefix) "[^"]*"/g, (text) => text.replaceAll('\n', ' '))
  for (const line of markOmittedExtensions(unfolded).split('\n')) {
    const [, family, tableName] = /^table (\S+) (.+) \{/.exec(line) ?? []
    const name = /^\tchain (.+) \{/.exec(line)?.[1]
    if (family && tableName) table = { family, table: tableName, isDormant: false }
    else if (/^\tflags .*dormant/.test(line)) table.isDormant = true
    else if (name) {
      chain = { kind: 'nftables', ...table, name, rules: [] }
      chains.push(chain)
    } else if (line === '\t}') chain = undefined
    else if (chain && line.trim()) addStatement(chain, line.trim())
  }
  return chains
}

function addStatement(chain: NetfilterChain, text: string): void {
  const hook = /^type \S+ hook (\S+)/.exec(text)?.[1]
  if (hook !== undefined) {
    const devices = / devices? (?:= \{ (.*?) \}|(\S+))/.exec(text)
    if (devices) chain.devices = (devices[1] ?? devices[2]!).replaceAll('"', '').split(', ')
    Object.assign(chain, { declaration: text, hook, hasDropPolicy: text.includes('policy drop') })
  } else if (!text.startsWith('comment ')) {
    const packets = /\bcounter packets (\d+)/.exec(text)?.[1]
    chain.rules.push({
      text: text.replace(/(?<=\bcounter) packets \d+ bytes \d+| used \d+ \w*bytes|(?<=\blast) used \S+/g, ''),
      packets: packets === undefined ? undefined : Number(packets),
    })
  }
}

function parseIptablesSave(output: string): NetfilterChain[] {
  const chains = new Map<string, NetfilterChain>()
  let family = 'ip'
  let table = ''
  for (const line of output.split('\n')) {
    const [, name, policy, policyPackets] = /^:(\S+) (\S+) \[(\d+):/.exec(line) ?? []
    const [, packets, owner, text = ''] = /^\[(\d+):\d+\] -A (\S+) ?(.*)/.exec(line) ?? []
    if (/^# ip6?tables/.test(line)) family = line.startsWith('# ip6') ? 'ip6' : 'ip'
    else if (line.startsWith('*')) table = line.slice(1)
    else if (owner) chains.get(`${family} ${table} ${owner}`)?.rules.push({ text, packets: Number(packets) })
    else if (name) {
      const base = {
        declaration: `policy ${policy}`,
        hook: name.toLowerCase(),
        hasDropPolicy: policy === 'DROP',
        policyPackets: Number(policyPackets),
      }
      const chain: NetfilterChain = { kind: 'iptables', family, table, name, rules: [] }
      chains.set(`${family} ${table} ${name}`, policy === '-' ? chain : { ...chain, ...base })
    }
  }
  return [...chains.values()]
}

/** Names a chain as `nft list chain` expects it, e.g. `inet filter input`. */
export const formatChainName = ({ family, table, name }: NetfilterChain): string =>
  `${family} ${table} ${name}`
