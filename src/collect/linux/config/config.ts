import type { Row } from '../../../tables/core/table.ts'
import { configOrderTable, configTable } from '../../../tables/host/config.ts'
import { type ConfigLine, type KeyedLine, toKeyedLines } from '../../../tables/host/config-lines.ts'
import { defineLinuxTable, type LinuxTableDefinition } from '../core/linux-table.ts'
import { legacyIptablesSource, nftablesSource } from '../filter/netfilter.ts'
import { qdiscSource, tcFilterSource } from '../filter/traffic-control.ts'
import { parseNetfilterConfig, parseTcConfig } from './filter-config.ts'
import { FrrConfigParser, frrConfigSource } from './frr-config.ts'
import { LineOrder } from './line-order.ts'
import { parseSysctlConfig, sysctlConfigSource } from './sysctl-config.ts'

const sources = [
  frrConfigSource,
  sysctlConfigSource,
  nftablesSource,
  legacyIptablesSource,
  qdiscSource,
  tcFilterSource,
]

type SourceOutputs = readonly (string | undefined)[]

/** Creates `config` and `config-order`, which remember the lines of their previous poll. */
export function createLinuxConfigTables(): LinuxTableDefinition[] {
  const frr = new FrrConfigParser()
  const builders = [
    new ConfigRowBuilder('frr', ([output]) => frr.parse(output)),
    new ConfigRowBuilder('sysctl', ([output]) => parseSysctlConfig(output)),
    new ConfigRowBuilder('nftables', (outputs) => parseNetfilterConfig('nftables', outputs)),
    new ConfigRowBuilder('iptables', (outputs) => parseNetfilterConfig('iptables', outputs)),
    new ConfigRowBuilder('tc', ([qdiscs, filters]) => parseTcConfig(qdiscs, filters)),
  ]
  const buildRows = ([frrOutput, sysctls, nftables, iptables, ...tc]: SourceOutputs) =>
    [[frrOutput], [sysctls], [nftables], [nftables, iptables], tc].flatMap((outputs, i) =>
      builders[i]!.build(outputs),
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
    const [previous, moves] = [this.orderBySection, new Map<KeyedLine, number>()]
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
