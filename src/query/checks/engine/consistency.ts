import type { Row, StoredRow, Table } from '../../../tables/core/table.ts'
import type { Evidence } from './snapshot.ts'
import { type Finding, judgeRows, type Test } from './types.ts'

/** Of a table's rows everywhere, the values by what they are of: all that have to agree, or may not. */
function everywhere(
  evidence: Evidence,
  table: Table,
  of: (row: Row) => string | undefined,
): ReadonlyMap<string | undefined, readonly StoredRow[]> {
  const rows = evidence.hostnames.flatMap((hostname) => evidence.rows(table, hostname) ?? [])
  return Map.groupBy(rows, ({ row }) => of(row))
}

/** Names in a reason, at most: made-up hosts may be thousands. */
const NAMED = 5

/** Some names, and how many more there are. */
export function fewOf(names: readonly string[]): string {
  const more = names.length - NAMED
  return `${names.slice(0, NAMED).join(', ')}${more > 0 ? ` and ${more} more` : ''}`
}

interface Common {
  readonly name: string
  readonly table: Table
  /** What the rows have in common that are compared; undefined: this row is not. */
  of(row: Row): string | undefined
  about(row: Row): Finding['about']
}

/** A test that an identity, such as a router id, is on so many nodes at most. */
export function notShared({ name, table, of, about, most = 1 }: Common & { readonly most?: number }): Test {
  return {
    name,
    needs: [table],
    judge(evidence) {
      const owners = new Map(
        [...everywhere(evidence, table, of)].map(([identity, rows]) => [
          identity,
          [...new Set(rows.map(({ hostname }) => hostname))],
        ]),
      )
      return (hostname) =>
        judgeRows(evidence.rows(table, hostname) ?? [], ({ row }) => {
          const identity = of(row)
          const hosts = owners.get(identity) ?? []
          if (identity === undefined || hosts.length <= most) return undefined
          const others = hosts.filter((other) => other !== hostname)
          return {
            verdict: 'failed',
            about: about(row),
            reason: `${identity} is that of ${fewOf(others)}, too`,
          }
        })
    },
  }
}

/** A test that a field, called `word`, is the same on all nodes; who differs from most has failed. */
export function sameOnAll({
  name,
  table,
  of,
  about,
  field,
  word,
}: Common & { readonly field: string; readonly word: string }): Test {
  return {
    name,
    needs: [table],
    judge(evidence) {
      const all = everywhere(evidence, table, of)
      const usual = new Map(
        [...all].map(([key, rows]) => [key, mostOften(rows.map(({ row }) => row[field]))]),
      )
      return (hostname) =>
        judgeRows(evidence.rows(table, hostname) ?? [], ({ row }) => {
          const [own, expected] = [row[field] ?? null, usual.get(of(row))]
          if (of(row) === undefined || own === null || own === expected) return undefined
          return { verdict: 'failed', about: about(row), reason: `${word} ${own}, elsewhere ${expected}` }
        })
    },
  }
}

/** The value that most of them have; undefined: none is told. */
export function mostOften(values: readonly unknown[]): unknown {
  const told = values.filter((value) => value !== null && value !== undefined)
  const counted = Map.groupBy(told, (value) => value)
  return [...counted].sort(([, a], [, b]) => b.length - a.length)[0]?.[0]
}
