import { createHash } from 'node:crypto'
import type { Row } from '../../core/table.ts'
import { configOrderTable, configTable, SECTION_SEPARATOR } from '../../host/config.ts'
import { defineLinuxTable, type LinuxTableDefinition } from '../core/linux-table.ts'
import { legacyIptablesSource, nftablesSource } from '../filter/netfilter.ts'
import { qdiscSource, tcFilterSource } from '../filter/traffic-control.ts'
import type { ConfigLine } from './config-line.ts'
import { parseNetfilterConfig, parseTcConfig } from './filter-config.ts'
import { FrrConfigParser, frrConfigSource } from './frr-config.ts'
import { LineOrder } from './line-order.ts'
import { parseSysctlConfig, sysctlConfigSource } from './sysctl-config.ts'

const MAX_LINES_PER_SOURCE = 5000
/** Together these fit in a row key. */
const MAX_SECTION_BYTES = 250
const MAX_LINE_BYTES = 700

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

interface KeyedLine {
  readonly section: string
  readonly line: string
}

/** Applies the size limits, and numbers the repetitions of a line within its section. */
function toKeyedLines(lines: readonly ConfigLine[]): KeyedLine[] {
  const counts = new Map<string, number>()
  const keyed = lines.slice(0, MAX_LINES_PER_SOURCE).map(({ context, text }) => {
    const section = shorten(context.join(SECTION_SEPARATOR), MAX_SECTION_BYTES)
    const line = shorten(text, MAX_LINE_BYTES)
    const count = (counts.get(`${section}\n${line}`) ?? 0) + 1
    counts.set(`${section}\n${line}`, count)
    return { section, line: count === 1 ? line : `${line} # ${count}` }
  })
  if (lines.length <= MAX_LINES_PER_SOURCE) return keyed
  return [...keyed, { section: '', line: `! only the first ${MAX_LINES_PER_SOURCE} lines are collected` }]
}

/** A digest replaces the end of a long text, so that an edit there is still a change. */
function shorten(text: string, maxBytes: number): string {
  if (Buffer.byteLength(text) <= maxBytes) return text
  const digest = createHash('sha256').update(text).digest('hex').slice(0, 8)
  return `${Buffer.from(text).toString('utf8', 0, maxBytes)}... (${digest})`
}
