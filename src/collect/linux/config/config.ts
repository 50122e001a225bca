import { defineSysctlSource } from '../../../tables/core/source-definitions.ts'
import type { Row } from '../../../tables/core/table.ts'
import { configOrderTable, configTable } from '../../../tables/host/config.ts'
import { type ConfigLine, type KeyedLine, toKeyedLines } from '../../../tables/host/config-lines.ts'
import { PLACEHOLDER_RULE } from '../../../tables/l3/kube-proxy/service-rules.ts'
import { defineLinuxTable, type LinuxTableDefinition } from '../core/linux-table.ts'
import { parseSysctls } from '../core/sysctl.ts'
import { addKubeChains } from '../filter/kube-chains.ts'
import {
  formatChainName,
  legacyIptablesSource,
  type NetfilterChain,
  nftablesSource,
  parseNetfilterChains,
} from '../filter/netfilter.ts'
import { rulesetSource } from '../filter/ruleset.ts'
import { parseQdiscs, parseTcFilters, qdiscSource, tcFilterSource } from '../filter/traffic-control.ts'
import { maskFilterRule } from '../secrets.ts'
import { POLL_FOR_EDITS } from './edit-polling.ts'
import { FrrConfigParser, frrConfigSource } from './frr-config.ts'
import { LineOrder } from './line-order.ts'

const sysctlConfigSource = defineSysctlSource(
  'configuration',
  [
    ...['ip_forward', 'ip_default_ttl', 'ip_no_pmtu_disc', 'ip_forward_use_pmtu'].map(
      (name) => `net/ipv4/${name}`,
    ),
    ...['ipv4/icmp_echo_ignore_all', 'ipv6/conf/all/forwarding'].map((name) => `net/${name}`),
    ...['ipv4', 'ipv6'].map((family) => `net/${family}/fib_multipath_hash_policy`),
    ...['iptables', 'ip6tables'].map((name) => `net/bridge/bridge-nf-call-${name}`),
    ...['forwarding', 'rp_filter', 'arp_ignore', 'arp_filter', 'proxy_arp'].map(
      (name) => `net/ipv4/conf/*/${name}`,
    ),
    ...['disable_ipv6', 'force_forwarding'].map((name) => `net/ipv6/conf/*/${name}`),
  ],
  { ...POLL_FOR_EDITS, triggers: ['netconf'] },
)

/**
 * Formats the sysctls as in sysctl.conf. An interface is listed only where it differs from `default`, so that
 * a new interface is no edit, and `ip_forward`, which sets every interface, is one.
 */
function parseSysctlConfig(output: string | undefined): ConfigLine[] {
  const sysctls = parseSysctls(output)
  const isInherited = (path: string, value: number) => {
    const [, family, directory, name, setting] = path.split('/')
    if (directory !== 'conf') return false
    if (family === 'ipv4' && setting === 'forwarding') return value === sysctls.get('net/ipv4/ip_forward')
    return (
      name !== 'all' && name !== 'default' && value === sysctls.get(`net/${family}/conf/default/${setting}`)
    )
  }
  // sysctl swaps dots and slashes, so the interface swp1.10 is written swp1/10.
  const toName = (path: string) => path.replace(/[./]/g, (sign) => (sign === '.' ? '/' : '.'))
  return [...sysctls].flatMap(([path, value]) =>
    isInherited(path, value) ? [] : [{ context: [], text: `${toName(path)} = ${value}` }],
  )
}

const sources = [
  frrConfigSource,
  sysctlConfigSource,
  nftablesSource,
  legacyIptablesSource,
  qdiscSource,
  tcFilterSource,
  rulesetSource,
]

type SourceOutputs = readonly (string | undefined)[]

/** Creates `config` and `config-order`, which remember the lines of their previous poll. */
export function createLinuxConfigTables(): LinuxTableDefinition[] {
  const frr = new FrrConfigParser()
  const builders = [
    new ConfigRowBuilder('frr', ([output]) => frr.parse(output)),
    new ConfigRowBuilder('sysctl', ([output]) => parseSysctlConfig(output)),
    new ConfigRowBuilder('nftables', ([listing, kube]) =>
      parseNetfilterConfig('nftables', addKubeChains(parseNetfilterChains(listing), kube)),
    ),
    new ConfigRowBuilder('iptables', (outputs) =>
      parseNetfilterConfig(
        'iptables',
        outputs.flatMap((output) => parseNetfilterChains(output)),
      ),
    ),
    new ConfigRowBuilder('tc', ([qdiscs, filters]) => parseTcConfig(qdiscs, filters)),
  ]
  const buildRows = ([frrOutput, sysctls, nftables, iptables, qdiscs, filters, kube]: SourceOutputs) =>
    [[frrOutput], [sysctls], [nftables, kube], [nftables, iptables], [qdiscs, filters]].flatMap(
      (outputs, i) => builders[i]!.build(outputs),
    )
  return [
    defineLinuxTable(configTable, {
      sources,
      parse: (outputs) => buildRows(outputs).map(({ position, ...row }) => row),
    }),
    defineLinuxTable(configOrderTable, {
      sources,
      parse: (outputs) => buildRows(outputs).map(({ moves, ...row }) => row),
    }),
  ]
}

/** Builds the rows of one source, with the fields of both tables. */
class ConfigRowBuilder {
  private readonly source: string
  private readonly parse: (outputs: SourceOutputs) => ConfigLine[]
  private readonly order = new LineOrder()
  private orderBySection = new Map<string, LineOrder>()
  private latest: { readonly outputs: SourceOutputs; readonly rows: readonly Row[] } | undefined

  constructor(source: string, parse: (outputs: SourceOutputs) => ConfigLine[]) {
    this.source = source
    this.parse = parse
  }

  build(outputs: SourceOutputs): readonly Row[] {
    if (!this.latest?.outputs.every((output, i) => output === outputs[i]))
      this.latest = { outputs, rows: this.toRows(toKeyedLines(this.parse(outputs))) }
    return this.latest.rows
  }

  private toRows(lines: readonly KeyedLine[]): Row[] {
    const places = this.order.update(lines.map(({ section, line }) => `${section}\n${line}`))
    // Only the order within a chain has an effect. FRR orders by sequence numbers, which are in the lines.
    const moves = this.countMoves(this.source === 'frr' ? [] : lines.filter(({ section }) => section !== ''))
    return lines.map((line, i) => ({
      source: this.source,
      ...line,
      moves: moves.get(line) ?? 0,
      position: places[i]!.position,
    }))
  }

  private countMoves(lines: readonly KeyedLine[]): Map<KeyedLine, number> {
    const previous = this.orderBySection
    const moves = new Map<KeyedLine, number>()
    this.orderBySection = new Map()
    for (const [section, members] of Map.groupBy(lines, (line) => line.section)) {
      const order = previous.get(section) ?? new LineOrder()
      this.orderBySection.set(section, order)
      for (const [i, place] of order.update(members.map(({ line }) => line)).entries())
        moves.set(members[i]!, place.moves)
    }
    return moves
  }
}

/** Lists the chains of one kind. An empty chain that accepts everything is omitted. */
function parseNetfilterConfig(kind: string, chains: readonly NetfilterChain[]): ConfigLine[] {
  return chains
    .map((chain) => ({ ...chain, rules: chain.rules.filter(({ text }) => text !== PLACEHOLDER_RULE) }))
    .filter((chain) => chain.kind === kind && (chain.rules.length > 0 || chain.hasDropPolicy))
    .flatMap((chain) =>
      toSection(`chain ${formatChainName(chain)}`, [
        ...(chain.isDormant ? ['flags dormant'] : []),
        ...(chain.declaration === undefined ? [] : [chain.declaration]),
        ...chain.rules.map(({ text }) => text),
      ]),
    )
}

function parseTcConfig(qdiscs: string | undefined, filters: string | undefined): ConfigLine[] {
  return [
    ...parseQdiscs(qdiscs)
      .filter(({ isConfigured }) => isConfigured)
      .map((qdisc) => ({ context: [], text: `qdisc ${qdisc.kind} dev ${qdisc.interface} ${qdisc.options}` })),
    ...parseTcFilters(filters).flatMap((list) =>
      toSection(`dev ${list.interface} ${list.position}`, list.filters),
    ),
  ]
}

const toSection = (header: string, rules: readonly string[]): ConfigLine[] => [
  { context: [], text: header },
  ...rules.map((rule) => ({ context: [header], text: maskFilterRule(rule) })),
]
