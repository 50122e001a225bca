import { readdirSync } from 'node:fs'
import { basename, join } from 'node:path'
import {
  ConfigError,
  type ConfigIssue,
  createConfigIssue,
  type ParsedYamlFile,
  parseYamlFile,
  sectionSchema,
  toConfigIssues,
} from '../../../config/yml-file.ts'
import { TOKEN_NAME_PATTERN } from '../../../model/settings/api-token.ts'
import type { CustomCheck } from '../../../model/settings/custom-check.ts'
import { readFileIfExists } from '../../../platform/files.ts'
import { findTable, tables } from '../../../tables/index.ts'
import { formatConditionValue, validateCondition } from '../../../text/parse/condition.ts'
import { customCheckFieldsByView } from '../../sql/views.ts'

/** More checks than these nobody has written by hand. */
const MOST = 100
/** Of a query, at most: all checks of a server go to the others in one request. */
const LETTERS = 4000

/**
 * The checks that operators have written: a file each, `uplinks.yml` is the check uplinks. Without the folder
 * there are none. They are parsed again only when a text is another one: the time of a file does not
 * tell, as an editor may empty and write it within one tick of the kernel's clock.
 */
export class ChecksFolder {
  private readonly folder: string
  private last: { readonly stamp: string; readonly checks: Promise<CustomCheck[]> } | undefined

  constructor(folder: string) {
    this.folder = folder
  }

  /** Rejects with ConfigMistakes, the mistakes of all files together. */
  async checks(): Promise<CustomCheck[]> {
    const paths = filesIn(this.folder)
    const texts = paths.slice(0, MOST).map((path) => readFileIfExists(path) ?? '')
    const stamp = JSON.stringify([paths, texts])
    if (this.last?.stamp !== stamp) this.last = { stamp, checks: checksIn(this.folder, paths, texts) }
    return this.last.checks
  }
}

async function checksIn(
  folder: string,
  paths: readonly string[],
  texts: readonly string[],
): Promise<CustomCheck[]> {
  const checks: CustomCheck[] = []
  const mistakes: ConfigIssue[] = []
  if (paths.length > MOST) mistakes.push({ path: folder, message: `has more than ${MOST} checks` })
  for (const [i, text] of texts.entries()) {
    try {
      checks.push(await ownCheckIn(paths[i]!, text))
    } catch (error) {
      if (!(error instanceof ConfigError)) throw error
      mistakes.push(...error.issues)
    }
  }
  if (mistakes.length > 0) throw new ConfigError(mistakes)
  return checks
}

function filesIn(folder: string): string[] {
  try {
    const names = readdirSync(folder).filter((name) => /^[^.].*\.ya?ml$/.test(name))
    return names.sort().map((name) => join(folder, name))
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return []
    throw error
  }
}

async function ownCheckIn(path: string, text: string): Promise<CustomCheck> {
  const name = basename(path).replace(/\.ya?ml$/, '')
  const file = await parseYamlFile(path, text)
  const isQuery = Object.hasOwn(file.value, 'query')
  const read = (await schemas())[isQuery ? 'ofQuery' : 'ofRows'].safeParse(file.value)
  const mistakes = [
    ...(TOKEN_NAME_PATTERN.test(name)
      ? []
      : [{ path, what: 'the name may have letters, digits, dots, dashes and underscores, 64 at most' }]),
    ...(read.success ? [] : read.error.issues.flatMap((issue) => toConfigIssues(issue, file))),
    // Also where something else is wrong: all is said at once.
    ...(isQuery ? await ofSql(file) : ofTable(file)),
  ]
  if (!read.success || mistakes.length > 0) throw new ConfigError(mistakes)
  if ('query' in read.data) return { name, ...read.data }
  const { table, hosts, where, must, at_least: atLeast, message } = read.data
  return { name, table, hosts, where, must, atLeast, message }
}

async function schemas() {
  const { z } = await import('zod')
  const word = z.union(
    [z.string(), z.number(), z.boolean()],
    'a condition is a word, a number, or a list of them',
  )
  const condition = z
    .union([word, z.array(word).min(1)], 'a condition is a word, a number, or a list of them')
    .transform((value, context) => {
      const all = (Array.isArray(value) ? value : [value]).map((one) => formatConditionValue(one).trim())
      for (const one of all) {
        const problem = validateCondition(one)
        if (problem) context.addIssue({ code: 'custom', message: `the condition \`${one}\` ${problem}` })
      }
      return all
    })
  const conditions = (key: string) =>
    z.record(z.string(), condition, `\`${key}\` must be columns with conditions, such as state: up`)
  const sentence = '`message` must say what is wrong where it fails, in one line of 200 letters at most'
  const message = z.string(sentence).regex(/^[^\0-\x1f\x7f]{1,200}$/, sentence)
  const sql = `\`query\` must be SQL of ${LETTERS} letters at most`
  const query = z.string(sql).max(LETTERS, sql)
  const ofQuery = sectionSchema(
    z,
    { query, message },
    'a check in SQL is a map of the keys query and message',
  )
  const ofRows = sectionSchema(
    z,
    {
      table: z.string('`table` must name what is judged, such as link'),
      hosts: z.string('`hosts` must be a host or a pattern, such as leaf*').min(1).max(253).default('*'),
      where: conditions('where').default({}),
      must: conditions('must').default({}),
      at_least: z
        .int('`at_least` must be a number from 0 on')
        .min(0, '`at_least` must be a number from 0 on')
        .default(0),
      message,
    },
    'a check is a map of the keys table, hosts, where, must, at_least and message',
  ).refine(({ must, at_least: least }) => least > 0 || Object.keys(must).length > 0, {
    message: 'it has neither `must` nor `at_least`, and could not fail',
  })
  return { ofQuery, ofRows }
}

/** What is wrong with the query of a file. It is read here, and not run. */
async function ofSql(file: ParsedYamlFile): Promise<ConfigIssue[]> {
  const { query: sql } = file.value
  if (typeof sql !== 'string' || sql.length > LETTERS) return []
  const { columnsSelected } = await import('../../sql/engine.ts')
  try {
    if (columnsSelected({ sql, views: customCheckFieldsByView }).includes('hostname')) return []
    return [
      createConfigIssue(file, ['query'], 'the query must select a column `hostname`: where it is wrong'),
    ]
  } catch (error) {
    return [createConfigIssue(file, ['query'], `the query cannot be answered: ${(error as Error).message}`)]
  }
}

/** What is wrong with the table that a file names, and the columns. */
function ofTable(file: ParsedYamlFile): ConfigIssue[] {
  const { table: name, where, must } = file.value
  if (typeof name !== 'string') return []
  const table = findTable(name)
  if (!table)
    return [
      createConfigIssue(
        file,
        ['table'],
        `there is no table \`${name}\`; there are: ${tables.map((one) => one.name).join(', ')}`,
      ),
    ]
  return Object.entries({ where, must }).flatMap(([key, conditions]) =>
    Object.keys(typeof conditions === 'object' && conditions !== null ? conditions : {})
      .filter((column) => !table.fields.includes(column))
      .map((column) =>
        createConfigIssue(
          file,
          [key, column],
          `${name} has no column \`${column}\`; it has: ${table.fields.join(', ')}`,
        ),
      ),
  )
}
