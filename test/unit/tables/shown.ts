import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { LinuxTableDefinition } from '../../../src/collect/linux/core/linux-table.ts'
import { formatTableSource, type TableSource } from '../../../src/tables/core/source-definitions.ts'
import type { Row, Table } from '../../../src/tables/core/table.ts'
import { NOW } from '../../support/query/fake-reader.ts'
import { getLinuxTable } from '../../support/tables/fixtures.ts'

/*
 * Each file of test/fixtures/shown holds the source outputs of one node and the expected netq output:
 *
 *   # where it was recorded
 *   $ ip -d -j addr show
 *   [{"ifname":"lo",...
 *   $ bridge -compressvlans -j vlan show < captured/vlan.json
 *   > netq show vlan
 *   Matching vlan records: ...
 *
 * A script is identified by its name. A source missing from the file counts as not installed. After an
 * intended change, run `npm test -- test/unit/tables/shown.test.ts -u` and review the diff.
 */
const FIXTURES = join(import.meta.dirname, '../../fixtures')
export const screenFixtureFiles = readdirSync(join(FIXTURES, 'shown')).map((name) =>
  join(FIXTURES, 'shown', name),
)

interface FixtureSection {
  readonly line: string
  readonly text: string
}

/** Splits a fixture into its leading comment and one section per `$` or `>` line. */
export function readFixtureSections(file: string): FixtureSection[] {
  const parts = readFileSync(file, 'utf8').split(/^(?=[$>] )/m)
  return parts.map((part) => {
    const end = part.indexOf('\n') + 1
    return { line: part.slice(0, end).trimEnd(), text: part.slice(end) }
  })
}

export const getFixtureSourceName = (source: TableSource) =>
  (source.kind === 'exec' && source.scriptName) || formatTableSource(source)

/** Returns a fixture's source outputs, keyed by source name. */
export function getFixtureOutputs(parts: readonly FixtureSection[]): Map<string, string> {
  return new Map(
    parts
      .filter(({ line }) => line.startsWith('$ '))
      .map(({ line, text }) => {
        const [name = '', from] = line.slice(2).split(' < ')
        return [name, from === undefined ? text : readFileSync(join(FIXTURES, from), 'utf8')]
      }),
  )
}

export function parseFixtureRows(table: LinuxTableDefinition, outputs: ReadonlyMap<string, string>): Row[] {
  return table.parse(
    table.sources.map((source) => {
      const output = outputs.get(getFixtureSourceName(source))
      return output && source.kind === 'exec' && source.condense ? source.condense(output) : output
    }),
    NOW,
  )
}

/** Returns a table's rows from all fixtures. Probes and sockets come from no command, and have none. */
export function readAllFixtureRows(table: Table): Row[] {
  if (['probe', 'flow-probe', 'socket', 'retransmission'].includes(table.name) || table.isInternal) return []
  return screenFixtureFiles.flatMap((file) =>
    parseFixtureRows(getLinuxTable(table.name), getFixtureOutputs(readFixtureSections(file))),
  )
}
