import { toPrintable } from '../../../base/text/format/table.ts'
import { compileFilterCondition, formatConditionValue } from '../../../base/text/net/filter-condition.ts'
import { bindNodeMatcher } from '../../../base/text/net/node-selector.ts'
import { formatGlobSuggestion } from '../../../base/text/parse/glob-suggestions.ts'
import type { AgentRecord, StoreReader } from '../../../protocol/read-model.ts'
import type {
  CustomCheck,
  CustomCheckCoverage,
  CustomTableCheck,
} from '../../../settings/custom-checks/schema.ts'
import type { Row } from '../../../tables/core/table.ts'
import { findTable } from '../../../tables/index.ts'
import { compileConditions, splitHostPatterns } from './conditions.ts'

/** For all checks together, because the control daemon reads them. */
const MAX_READ_ROWS = 100_000
const MAX_KNOWN_VALUES = 200

type CoverageStore = Pick<StoreReader, 'agents' | 'scan'>

/** Counts what each table check selects at present, and names the parts of it that match nothing. */
export async function readCheckCoverage(
  store: CoverageStore,
  checks: readonly CustomCheck[],
): Promise<CustomCheckCoverage[]> {
  const agents = await store.agents()
  const coverage: CustomCheckCoverage[] = []
  for (const check of checks)
    if ('table' in check && findTable(check.table))
      coverage.push(await measureCheck(store, check, agents, MAX_READ_ROWS / checks.length))
  return coverage
}

async function measureCheck(
  store: CoverageStore,
  check: CustomTableCheck,
  agents: readonly AgentRecord[],
  maxRows: number,
): Promise<CustomCheckCoverage> {
  const { name, table, where, must } = check
  const all = agents.map(({ hostname }) => hostname)
  const problems: string[] = []
  const hosts = new Set<string>()
  for (const pattern of splitHostPatterns(check.hosts)) {
    const matching = all.filter(bindNodeMatcher(pattern, agents))
    for (const hostname of matching) hosts.add(hostname)
    if (matching.length === 0)
      problems.push(`no host matches ${pattern}${formatGlobSuggestion(pattern, all)}`)
  }
  const select = compileConditions(where)
  const columns = [where, must]
    .flatMap(Object.entries)
    .map(([field, texts]) => new ColumnSurvey(field, texts))
  let read = 0
  let rows = 0
  for await (const page of store.scan([table], [...hosts])) {
    if (read >= maxRows) return { name, hosts: hosts.size, rows, complete: false, problems }
    read += page.rows.length
    for (const { row } of page.rows) {
      if (select(row).verdict) rows++
      for (const column of columns) column.add(row)
    }
  }
  if (read > 0) problems.push(...columns.flatMap((column) => column.explainNoMatch() ?? []))
  if (rows === 0 && problems.length === 0)
    problems.push(read === 0 ? `its hosts have no ${table} rows` : 'no row meets all conditions of `where`')
  return {
    name,
    hosts: hosts.size,
    rows,
    complete: true,
    problems: problems.map((text) => toPrintable(text)),
  }
}

/** Collects the values of a column, and whether any meets a condition. */
class ColumnSurvey {
  private readonly field: string
  private readonly conditions: readonly string[]
  private readonly predicates: readonly ReturnType<typeof compileFilterCondition>[]
  private readonly known = new Set<string>()
  private hasMatch = false

  constructor(field: string, conditions: readonly string[]) {
    this.field = field
    this.conditions = conditions
    this.predicates = conditions.map(compileFilterCondition)
  }

  add(row: Row): void {
    const value = row[this.field]
    this.hasMatch ||= this.predicates.some((matches) => matches(value))
    // A similar number is no misspelling.
    if (typeof value === 'number' || this.known.size >= MAX_KNOWN_VALUES) return
    for (const item of [value ?? []].flat()) this.known.add(formatConditionValue(item))
  }

  explainNoMatch(): string | undefined {
    const { field, conditions, known, hasMatch } = this
    const excluded = /^not (.+)/.exec(conditions[0]!)?.[1]
    const meant = [...known].find((value) => value.toLowerCase() === excluded?.toLowerCase())
    if (excluded && meant && !known.has(excluded))
      return `\`${field}: not ${excluded}\` excludes nothing, because case matters: write not ${meant}`
    if (hasMatch) return undefined
    return `no row has \`${field}: ${conditions.join(', ')}\`${formatGlobSuggestion(conditions[0]!, known)}`
  }
}
