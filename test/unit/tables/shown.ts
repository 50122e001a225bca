import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { commandLine } from '../../../src/tables/core/script.ts'
import type { Row, Table, TableSource } from '../../../src/tables/core/table.ts'
import { NOW } from '../../support/query/fake-reader.ts'

/*
 * Each file of test/fixtures/shown is what the programs printed on one node, and what netq shows of it:
 *
 *   # where it was recorded
 *   $ ip -d -j addr show
 *   [{"ifname":"lo",...
 *   $ bridge -compressvlans -j vlan show < captured/vlan.json
 *   > netq show vlan
 *   Matching vlan records: ...
 *
 * A script goes by its name. A program that is not in the file is not installed on that node. After a change
 * that is meant, `npm test -- test/unit/tables/shown.test.ts -u` writes the screens again; read them then.
 */
const FIXTURES = join(import.meta.dirname, '../../fixtures')
/** The files, by the whole paths of theirs. */
export const shownFiles = readdirSync(join(FIXTURES, 'shown')).map((name) => join(FIXTURES, 'shown', name))

interface Part {
  readonly line: string
  readonly text: string
}

/** The parts of a file: what stands before the first, which begins with `#`, and one for each `$` and `>`. */
export function partsOf(file: string): Part[] {
  const parts = readFileSync(file, 'utf8').split(/^(?=[$>] )/m)
  return parts.map((part) => {
    const end = part.indexOf('\n') + 1
    return { line: part.slice(0, end).trimEnd(), text: part.slice(end) }
  })
}

export const nameOf = ({ argv }: TableSource) => (argv[0] === 'sh' ? argv[3]! : commandLine(argv))

/** What the programs of a file printed, by the name of their source. */
export function outputsOf(parts: readonly Part[]): Map<string, string> {
  return new Map(
    parts
      .filter(({ line }) => line.startsWith('$ '))
      .map(({ line, text }) => {
        const [name = '', from] = line.slice(2).split(' < ')
        return [name, from === undefined ? text : readFileSync(join(FIXTURES, from), 'utf8')]
      }),
  )
}

export function rowsOf(table: Table, outputs: ReadonlyMap<string, string>): Row[] {
  return table.parse(
    table.sources.map((source) => outputs.get(nameOf(source))),
    NOW,
  )
}

/** The rows of a table that follow from any of the files. */
export function shownRows(table: Table): Row[] {
  return shownFiles.flatMap((file) => rowsOf(table, outputsOf(partsOf(file))))
}
