import {
  defineScriptSource,
  defineSysctlSource,
  type ExecSource,
} from '../../../tables/core/source-definitions.ts'
import type { Row } from '../../../tables/core/table.ts'
import { rulesetTable } from '../../../tables/l3/ruleset.ts'
import { defineLinuxTable } from '../core/linux-table.ts'
import { parseSysctls } from '../core/sysctl.ts'
import { maskFilterRule } from '../secrets.ts'
import { ipsetSource, parseIpsets } from './ipset.ts'
import { ipvsSource, parseVirtualServices } from './ipvs.ts'
import { addKubeChains } from './kube-chains.ts'
import {
  condenseKubeRules,
  DEFINE_LIST_RULESET,
  PRINT_KUBE_TABLES,
  splitCondensedOutput,
} from './kube-proxy/output.ts'
import {
  formatChainName,
  legacyIptablesSource,
  type NetfilterChain,
  parseNetfilterChains,
} from './netfilter.ts'
import { hasOmittedExtensions, PRINT_EXTENSION_NOTES } from './omitted-extensions.ts'

/** A change of a set's elements triggers no poll. */
const SET_INTERVAL_MS = 15_000
const MAX_ROWS = 1000
const MAX_ROW_CHARS = 48_000
const MAX_TOTAL_CHARS = 256_000

const hasSmallSets = (output: string): boolean =>
  output.length < 2 * MAX_TOTAL_CHARS && /^\t(set|map) /m.test(output) && !/^# terse$/m.test(output)

/**
 * Prints the ruleset with the elements of its sets, unless that takes over 64 MB or 2 s of CPU time. `nft`
 * cannot print the extensions of iptables-nft exactly, so the saved rules follow if there are any.
 */
export const rulesetSource: ExecSource = {
  ...defineScriptSource(
    'ruleset',
    `${DEFINE_LIST_RULESET}
exec 3>&1
if ! notes=$(ulimit -c 0; ulimit -d 65536; ulimit -t 2; list_ruleset 2>&1 >&3); then
  case $notes in *'not supported'*) exit 127 ;; esac
  printf '\\n# terse\\n'
  notes=$(list_ruleset -t 2>&1 >&3) || { echo "$notes" >&2; exit 1; }
fi
${PRINT_EXTENSION_NOTES}
case $notes$kube in *:nat* | *iptables-nft* | *'XT '*)
  for save in iptables-nft-save ip6tables-nft-save; do echo "# $save"; $save -c 2>/dev/null || :; done
esac
${PRINT_KUBE_TABLES}`,
    {
      triggers: ['nftables'],
      isEventDriven: true,
      repeatAfterMs: (output) =>
        hasSmallSets(splitCondensedOutput(output).rules) ? SET_INTERVAL_MS : undefined,
    },
  ),
  subject: 'nftables',
  requiresProgram: 'nft',
  // The rules of 5,000 Kubernetes services take 3 s of CPU time, on a node whose cores may be busy.
  timeoutFactor: 3,
  condense: condenseKubeRules,
  findUnseen: (output) =>
    hasOmittedExtensions(output) && !/^\*\w+$/m.test(output) ? 'iptables-nft' : undefined,
}

/** These settings do what a rule would, and so are reported as one. */
const PING_SETTINGS = [
  { family: 'ip', path: 'net/ipv4/icmp_echo_ignore_all', rule: 'icmp type echo-request drop' },
  { family: 'ip6', path: 'net/ipv6/icmp/echo_ignore_all', rule: 'icmpv6 type echo-request drop' },
]
const pingSource = defineSysctlSource(
  'ping',
  PING_SETTINGS.map(({ path }) => path),
)

const listPingChains = (output: string | undefined): Row[] =>
  PING_SETTINGS.filter(({ path }) => parseSysctls(output).get(path)).map(({ family, path, rule }) => ({
    ...{ kind: 'sysctl', family, tableName: 'net', type: 'filter', name: path.split('/').at(-1)! },
    ...{ hook: 'input', priority: 1000, devices: [], policy: 'accept', entries: [rule] },
  }))

export const linuxRulesetTable = defineLinuxTable(rulesetTable, {
  sources: [rulesetSource, legacyIptablesSource, ipsetSource, pingSource, ipvsSource],
  parse([condensed, legacy, ipsets = '', ping, ipvs]) {
    const { rules: output, tables: kubeTables = '' } = splitCondensedOutput(condensed)
    const [full = '', terse] = output.split(/^# terse\n/m)
    const [listing = '', ...saved] = (terse ?? full).split(/^(?=# ip6?tables-nft-save$)/m)
    const chains = [
      ...addKubeChains(
        preferSavedRules(parseNetfilterChains(listing), parseNetfilterChains(saved.join(''))),
        condensed,
      ),
      ...parseNetfilterChains(legacy),
    ].filter(({ isDormant }) => !isDormant)
    // Tables that do nothing, such as those that a mere `iptables -L` loads, have no rows.
    const toTable = ({ kind, family, table }: NetfilterChain) => `${kind} ${family} ${table}`
    // An emptied NAT chain stays, because checks look for lost translations only where there is one.
    const isUsed = ({ rules, hasDropPolicy, declaration }: NetfilterChain) =>
      rules.length > 0 || hasDropPolicy || declaration?.startsWith('type nat ')
    const used = new Set(chains.filter(isUsed).map(toTable))
    const rows = [
      ...parseSets(kubeTables, false),
      ...chains.filter((chain) => used.has(toTable(chain))).map(toChainRow),
      ...parseSets(listing, terse !== undefined),
    ]
    const rules = chains.flatMap((chain) => chain.rules.map(({ text }) => text))
    return applyLimits([
      ...parseVirtualServices(ipvs),
      ...rows.filter((row) => used.has(`${row.kind} ${row.family} ${row.tableName}`)),
      ...parseIpsets(ipsets, rules),
      ...listPingChains(ping),
    ])
  },
})

function preferSavedRules(chains: NetfilterChain[], saved: readonly NetfilterChain[]): NetfilterChain[] {
  const byName = new Map(saved.map((chain) => [formatChainName(chain), chain.rules]))
  return chains.map((chain) => {
    const rules = byName.get(formatChainName(chain))
    return rules?.length === chain.rules.length ? { ...chain, rules } : chain
  })
}

/** The names of nftables' priorities, and of the tables of iptables. */
const PRIORITIES = new Map(
  Object.entries({ raw: -300, mangle: -150, dstnat: -100, nat: 0, filter: 0, security: 50, srcnat: 100 }),
)
const BRIDGE_PRIORITIES = new Map(Object.entries({ dstnat: -300, filter: -200, out: 100, srcnat: 300 }))

function toChainRow(chain: NetfilterChain): Row {
  const { kind, family, table, name, hook, declaration = '' } = chain
  const [, type = table === 'nat' ? 'nat' : 'filter', base = table, offset = '0'] =
    /^type (\S+) .* priority (-?\w+)(?: ([+-] \d+))?;/.exec(declaration) ?? []
  const names = family === 'bridge' ? BRIDGE_PRIORITIES : PRIORITIES
  const priority = (names.get(base) ?? Number(base)) + Number(offset.replace(' ', ''))
  return {
    kind,
    family,
    tableName: table,
    type: hook === undefined ? 'chain' : type,
    name,
    hook: hook && (family === 'arp' || family === 'bridge') ? `${family}-${hook}` : (hook ?? null),
    priority: hook !== undefined && Number.isInteger(priority) ? priority : null,
    devices: chain.devices ?? null,
    policy: hook === undefined ? null : chain.hasDropPolicy ? 'drop' : 'accept',
    entries: chain.rules.map(({ text }) => maskFilterRule(text.replace(ELEMENT_STATE, ''))),
  }
}

const ELEMENT_STATE = / counter packets \d+ bytes \d+| expires \d\w+/g

function parseSets(listing: string, isTerse: boolean): Row[] {
  return listing.split(/^(?=table )/m).flatMap((section) => {
    const [, family = '', tableName = ''] = /^table (\S+) (.+) \{/.exec(section) ?? []
    return [...section.matchAll(/^\t(?:set|map) (\S+) \{.*\n((?:\t\t.*\n|\n)*)\t\}/gm)].map(
      ([, name, body]) => {
        const text = body!.replace(/ comment "[^"]*"/g, '').replace(ELEMENT_STATE, '')
        // Packets fill such a set, and its elements expire.
        const isVolatile =
          /^\t\t(flags .*(dynamic|timeout)|timeout )/m.test(text) ||
          ['add', 'update'].some((verb) => section.includes(`${verb} @${name} `))
        const elements = /^\t\telements = \{([^}]*)\}/m.exec(text)?.[1]?.split(',') ?? []
        return {
          ...{ kind: 'nftables', family, tableName, name: name! },
          type: isTerse && !isVolatile ? 'large-set' : 'set',
          ...{ hook: null, priority: null, devices: null, policy: null },
          entries: isTerse || isVolatile ? null : elements.map((element) => element.trim()).sort(),
        }
      },
    )
  })
}

/** Base chains come first. A jump to a chain that is left out cannot be evaluated, and says so. */
function applyLimits(rows: readonly Row[]): Row[] {
  let remainingChars = MAX_TOTAL_CHARS
  return rows
    .toSorted((a, b) => Number(a.hook === null) - Number(b.hook === null))
    .slice(0, MAX_ROWS)
    .map((row) => {
      const chars = JSON.stringify(row.entries).length
      if (row.entries !== null && chars > Math.min(MAX_ROW_CHARS, remainingChars))
        return { ...row, type: row.type === 'set' ? 'large-set' : row.type!, entries: null }
      remainingChars -= chars
      return row
    })
}
