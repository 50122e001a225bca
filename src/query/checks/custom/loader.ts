import { basename } from 'node:path'
import { readUserTextIfExists, straightenCode } from '../../../config/text-decoding.ts'
import { listYamlFiles, YAML_EXTENSION_PATTERN, type YamlFileSelection } from '../../../config/yaml-files.ts'
import {
  ConfigError,
  type ConfigIssue,
  createConfigIssue,
  formatIssue,
  type ParsedYamlFile,
  parseYamlFile,
  strictMappingSchema,
  toConfigIssues,
} from '../../../config/yaml-validation.ts'
import { parseWrittenCondition, splitHostPatterns } from '../../../settings/custom-checks/conditions.ts'
import type { CustomCheck, CustomTableCheck } from '../../../settings/custom-checks/schema.ts'
import { SETTING_NAME_PATTERN } from '../../../settings/framework/named-setting.ts'
import { getFieldType, type Table } from '../../../tables/core/table.ts'
import { findTable, publicTables } from '../../../tables/index.ts'
import { findSelectorProblem, isNodePattern } from '../../../text/net/node-selector.ts'
import { approximateRegex } from '../../../text/parse/glob-suggestions.ts'
import { customCheckFieldsByView } from '../../sql/views.ts'

const MAX_CHECKS = 100
/** Bounds the single request in which a server distributes all its checks. */
const MAX_SQL_CHARS = 4000
const MAX_HOSTS_CHARS = 2000
const NAME_RULE = 'the check name must be at most 64 letters, digits, dots, dashes or underscores'

/**
 * Loads custom checks from a directory, one per file: `uplinks.yml` defines the check `uplinks`. The cache
 * compares file contents, not mtimes, because an editor can truncate and rewrite a file within one clock
 * tick.
 */
export class CustomCheckLoader {
  private readonly directory: string
  private readonly selectFiles: () => YamlFileSelection
  private cache: { readonly key: string; readonly load: Promise<CustomCheck[]> } | undefined
  private ignored: ConfigIssue[] = []

  /** @param selectFiles by default, selects all YAML files in the directory */
  constructor(
    directory: string,
    selectFiles = (): YamlFileSelection => ({ files: listYamlFiles(directory), ignored: [] }),
  ) {
    this.directory = directory
    this.selectFiles = selectFiles
  }

  /** The ignored files and YAML tags of the last load, and what can never match, one line each. */
  get warnings(): string[] {
    return this.ignored.map(formatIssue)
  }

  /** Returns no checks if the directory is missing. Rejects with the errors of all files combined. */
  async load(): Promise<CustomCheck[]> {
    const { files, ignored } = this.selectFiles()
    const texts = files.slice(0, MAX_CHECKS).map((path) => readUserTextIfExists(path) ?? '')
    const key = JSON.stringify([files, ignored, texts])
    if (this.cache?.key !== key) {
      this.ignored = [...ignored]
      this.cache = { key, load: parseChecks(this.directory, files, texts, this.ignored) }
    }
    return this.cache.load
  }
}

async function parseChecks(
  directory: string,
  paths: readonly string[],
  texts: readonly string[],
  warnings: ConfigIssue[],
): Promise<CustomCheck[]> {
  const checks: CustomCheck[] = []
  const errors: ConfigIssue[] = []
  if (paths.length > MAX_CHECKS)
    errors.push({ path: directory, message: `has more than ${MAX_CHECKS} checks` })
  for (const [i, text] of texts.entries()) {
    try {
      checks.push(await parseCheck(paths[i]!, text, warnings))
    } catch (error) {
      if (!(error instanceof ConfigError)) throw error
      errors.push(...error.issues)
    }
  }
  if (errors.length > 0) throw new ConfigError(errors)
  return checks
}

async function parseCheck(path: string, text: string, warnings: ConfigIssue[]): Promise<CustomCheck> {
  const name = basename(path).replace(YAML_EXTENSION_PATTERN, '')
  const untyped = await parseYamlFile(path, text)
  warnings.push(...untyped.warnings)
  const isQuery = Object.hasOwn(untyped.value, 'query')
  const schema = (await loadSchemas(findTable(String(untyped.value.table))))[
    isQuery ? 'sqlCheck' : 'tableCheck'
  ]
  const file = { ...untyped, value: untyped.readAs(schema) }
  const parsed = schema.safeParse(file.value)
  const errors = [
    ...(SETTING_NAME_PATTERN.test(name) ? [] : [{ path, message: NAME_RULE }]),
    ...(parsed.success ? [] : parsed.error.issues.flatMap((issue) => toConfigIssues(issue, file))),
    // Validate further even after a schema error, to report all errors at once.
    ...(isQuery ? await validateSql(file) : validateTable(file)),
  ]
  if (!parsed.success || errors.length > 0) throw new ConfigError(errors)
  if ('query' in parsed.data) return { name, ...parsed.data }
  const { table, hosts, where, must, at_least: atLeast, message } = parsed.data
  const check = { name, table, hosts, where, must, atLeast, message }
  // Earlier releases loaded such a check, and an error would hold back all the others.
  warnings.push(...findImpossibleParts(check, file))
  return check
}

/** Finds what no host or row can ever match. coverage.ts finds what matches nothing at present. */
function findImpossibleParts(check: CustomTableCheck, file: ParsedYamlFile): ConfigIssue[] {
  const table = findTable(check.table)!
  const issues = (['where', 'must'] as const).flatMap((key) =>
    Object.entries(check[key])
      .filter(
        ([column, texts]) =>
          getFieldType(table, column) !== 'integer' && texts.every((text) => /^[<>]/.test(text)),
      )
      .map(([column]) =>
        createConfigIssue(
          file,
          [key, column],
          `\`${column}\` is not a number, so a comparison can never match: write a value, a glob or a list`,
        ),
      ),
  )
  const patterns = splitHostPatterns(check.hosts)
  if (patterns.some((pattern) => isNodePattern(pattern.replace(/\[.+?\]/g, '?')))) return issues
  const example = patterns.map(approximateRegex).find(isNodePattern) ?? 'leaf*'
  return [
    ...issues,
    createConfigIssue(file, ['hosts'], `\`hosts\` can never match: write a glob, such as ${example}`),
  ]
}

async function loadSchemas(table: Table | undefined) {
  const { z } = await import('zod')
  const conditionRule = 'a condition must be a string, a number, or a list of those'
  const text = z.string(conditionRule)
  const condition = z.union([text, z.array(text).min(1)], conditionRule)
  const conditions = (key: string) =>
    z
      .record(z.string(), condition, `\`${key}\` must map columns to conditions, such as state: up`)
      .transform((written, context) => {
        const parse = (column: string, item: string) => {
          const result = parseWrittenCondition(item, table ? getFieldType(table, column) : 'text')
          if ('conditions' in result) return result.conditions
          const message = `the condition \`${item.trim()}\` ${result.problem}`
          context.addIssue({ code: 'custom', path: [column], message })
          return []
        }
        return Object.fromEntries(
          Object.entries(written).map(([column, items]) => [
            column,
            [items].flat().flatMap((item) => parse(column, item)),
          ]),
        )
      })
  const messageRule = '`message` must describe the failure in one line of at most 200 characters'
  const message = z
    .string(messageRule)
    .trim()
    .regex(/^[^\0-\x1f\x7f]{1,200}$/, messageRule)
  const queryRule = `\`query\` must be SQL of at most ${MAX_SQL_CHARS} characters`
  const query = z.string(queryRule).max(MAX_SQL_CHARS, queryRule).transform(straightenCode)
  const sqlRule = 'an SQL check must be a map with the keys query and message'
  const sqlCheck = strictMappingSchema(z, { query, message }, sqlRule)
  const hostsRule =
    '`hosts` must be hostnames or glob patterns, such as leaf* or [leaf01, spine0?], without negation, or label selectors such as role=leaf'
  const isHostPattern = (pattern: string) =>
    pattern.length <= 253 && !findSelectorProblem(pattern) && !/[{}|()$]|^[!^]|^not$/i.test(pattern)
  const hosts = z
    .union([z.string(), z.array(z.string())], hostsRule)
    .transform((value) => [value].flat().flatMap(splitHostPatterns))
    .refine((patterns) => patterns.length > 0 && patterns.every(isHostPattern), hostsRule)
    .transform((patterns) => patterns.join(','))
    .refine(
      (joined) => joined.length <= MAX_HOSTS_CHARS,
      `\`hosts\` must be at most ${MAX_HOSTS_CHARS} characters`,
    )
  const countRule = '`at_least` must be a non-negative integer'
  const tableCheck = strictMappingSchema(
    z,
    {
      table: z.string('`table` must name the table to check, such as link'),
      hosts: hosts.default('*'),
      where: conditions('where').default({}),
      must: conditions('must').default({}),
      at_least: z.int(countRule).min(0, countRule).default(0),
      message,
    },
    'a check must be a map with the keys table, hosts, where, must, at_least and message',
  ).refine(({ must, at_least: atLeast }) => atLeast > 0 || Object.keys(must).length > 0, {
    message: 'the check needs `must` or `at_least`; without either it can never fail',
  })
  return { sqlCheck, tableCheck }
}

/** Parses the query without running it. */
async function validateSql(file: ParsedYamlFile): Promise<ConfigIssue[]> {
  const { query: sql } = file.value
  if (typeof sql !== 'string' || sql.length > MAX_SQL_CHARS) return []
  const { listSelectedColumns } = await import('../../sql/engine.ts')
  try {
    if (
      listSelectedColumns({ sql: straightenCode(sql), views: customCheckFieldsByView }).includes('hostname')
    )
      return []
    const message = 'the query must select a `hostname` column that names the failing host'
    return [createConfigIssue(file, ['query'], message)]
  } catch (error) {
    return [createConfigIssue(file, ['query'], `invalid query: ${(error as Error).message}`)]
  }
}

/** Validates the table and column names. */
function validateTable(file: ParsedYamlFile): ConfigIssue[] {
  const { table: name, where, must } = file.value
  if (typeof name !== 'string') return []
  const table = findTable(name)
  if (!table || table.isInternal) {
    const available = publicTables.map((item) => item.name).join(', ')
    return [createConfigIssue(file, ['table'], `unknown table \`${name}\`; available tables: ${available}`)]
  }
  const hint = `available columns: ${table.fields.join(', ')}`
  return Object.entries({ where, must }).flatMap(([key, conditions]) =>
    Object.keys(typeof conditions === 'object' && conditions !== null ? conditions : {})
      .filter((column) => !table.fields.includes(column))
      .map((column) =>
        createConfigIssue(file, [key, column], `${name} has no column \`${column}\`; ${hint}`),
      ),
  )
}
