import { basename } from 'node:path'
import { ConfigError, type ConfigIssue, formatIssue } from '../../../base/config/config-error.ts'
import { decodeUserText } from '../../../base/config/text-decoding.ts'
import { yaml } from '../../../base/config/yaml/library.ts'
import { listYamlFiles, YAML_EXTENSION_PATTERN } from '../../../base/config/yaml-files.ts'
import {
  createConfigIssue,
  type ParsedYamlFile,
  parseYamlFile,
  toConfigIssues,
} from '../../../base/config/yaml-validation.ts'
import { readBytesIfExists } from '../../../base/platform/files.ts'
import { isNodePattern } from '../../../base/text/net/node-selector.ts'
import { approximateRegex } from '../../../base/text/parse/glob-suggestions.ts'
import { SETTING_NAME_PATTERN } from '../../../protocol/values/schemas.ts'
import type { CustomCheck, CustomTableCheck } from '../../../settings/custom-checks/schema.ts'
import { getFieldType } from '../../../tables/core/table.ts'
import { findTable, publicTables } from '../../../tables/index.ts'
import { customCheckFieldsByView } from '../../sql/views.ts'
import { splitHostPatterns } from './conditions.ts'
import { loadCheckSchemas, MAX_CHECKS, MAX_SQL_CHARS } from './file-schema.ts'

const NAME_RULE = 'the check name must be at most 64 letters, digits, dots, dashes or underscores'

/**
 * Loads custom checks from a directory, one per file: `uplinks.yml` defines the check `uplinks`. The cache
 * compares file contents, not mtimes, because an editor can truncate and rewrite a file within one clock
 * tick.
 */
export class CustomCheckLoader {
  private readonly directory: string
  private cache: { readonly key: string; readonly load: Promise<CustomCheck[]> } | undefined
  private doubts: ConfigIssue[] = []

  constructor(directory: string) {
    this.directory = directory
  }

  /** What can never match in the last load, one line each. */
  get warnings(): string[] {
    return this.doubts.map(formatIssue)
  }

  /** Returns no checks if the directory is missing. Rejects with the errors of all files combined. */
  async load(): Promise<CustomCheck[]> {
    const files = listYamlFiles(this.directory)
    const contents = files.slice(0, MAX_CHECKS).map((path) => readBytesIfExists(path) ?? Buffer.alloc(0))
    const key = JSON.stringify([files, contents.map((bytes) => bytes.toString('latin1'))])
    if (this.cache?.key !== key) {
      this.doubts = []
      this.cache = { key, load: parseChecks(this.directory, files, contents, this.doubts) }
    }
    return this.cache.load
  }
}

async function parseChecks(
  directory: string,
  paths: readonly string[],
  contents: readonly Buffer[],
  warnings: ConfigIssue[],
): Promise<CustomCheck[]> {
  const checks: CustomCheck[] = []
  const errors: ConfigIssue[] = []
  if (paths.length > MAX_CHECKS)
    errors.push({ path: directory, message: `has more than ${MAX_CHECKS} checks` })
  for (const [i, bytes] of contents.entries()) {
    try {
      checks.push(await parseCheck(paths[i]!, decodeUserText(paths[i]!, bytes), warnings))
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
  const isQuery = Object.hasOwn(untyped.value, 'query')
  const { sqlCheck, tableCheck } = await loadCheckSchemas(findTable(String(untyped.value.table)))
  const schema = isQuery ? sqlCheck : tableCheck
  const file = { ...untyped, value: untyped.readAs(schema) }
  const parsed = schema.safeParse(file.value)
  const errors = [
    ...(SETTING_NAME_PATTERN.test(name) ? [] : [{ path, message: NAME_RULE }]),
    ...(parsed.success ? [] : parsed.error.issues.flatMap((issue) => toConfigIssues(issue, file))),
    ...validateMessage(file),
    // Validate further even after a schema error, to report all errors at once.
    ...(isQuery ? await validateSql(file) : validateTable(file)),
  ]
  if (!parsed.success || errors.length > 0) throw new ConfigError(errors)
  if ('query' in parsed.data) return { name, ...parsed.data }
  const { table, hosts, where, must, at_least: atLeast, message } = parsed.data
  const check = { name, table, hosts, where, must, atLeast, message }
  // Only a warning, because an error about one check would hold back all the others.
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

/** Finds `message: fan #2 failed`, of which YAML reads only `fan`. A longer number is likely a ticket's. */
function validateMessage(file: ParsedYamlFile): ConfigIssue[] {
  const node = file.document.get('message', true)
  if (!yaml.isScalar(node) || node.type !== 'PLAIN' || !/^\d\d?\b/.test(node.comment ?? '')) return []
  return [
    createConfigIssue(file, ['message'], '# starts a comment, which cuts the message off: put it in quotes'),
  ]
}

/** Parses the query without running it. */
async function validateSql(file: ParsedYamlFile): Promise<ConfigIssue[]> {
  const { query: sql } = file.value
  if (typeof sql !== 'string' || sql.length > MAX_SQL_CHARS) return []
  const { listSelectedColumns } = await import('../../sql/engine.ts')
  try {
    if (listSelectedColumns({ sql, views: customCheckFieldsByView }).includes('hostname')) return []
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
