import {
  ConfigError,
  type ConfigIssue,
  createConfigIssue,
  isNotifierSection,
  type NotifierSection,
  type ParsedYamlFile,
  parseYamlFile,
  toConfigIssues,
} from '../../config/yml-file.ts'
import type { LogLevel } from '../../platform/log.ts'
import { applyDefaultProxy, type Integration } from '../channels/index.ts'
import type { SyslogServer } from '../channels/syslog.ts'
import type { FilterRule, NotifierFile } from './schema.ts'

export type { FilterRule } from './schema.ts'

/**
 * The notifier's sections of netq.yml, validated and with their defaults. Plain data: it can be sent as JSON.
 */
export interface NotifierSettings {
  readonly logLevel: LogLevel
  readonly syslogServer?: SyslogServer
  readonly integrations: readonly Integration[]
  /**
   * In the order in which they are asked; without any in the file: `default`, which sends everything to ALL.
   */
  readonly filters: readonly NotifierFilter[]
  readonly silences: readonly Silence[]
}

export interface NotifierFilter {
  readonly name: string
  readonly rule: FilterRule
  /** Names of integrations, which get the event besides syslog; ALL of them; or None: not even syslog. */
  readonly output: readonly string[] | 'ALL' | 'None'
  /** Whether an event that matches is not shown to the filters after this one. */
  readonly terminateOnMatch: boolean
}

/** Events that match the rule, and happen before `until`, go nowhere; they are still recorded. */
interface Silence {
  readonly name: string
  readonly rule: FilterRule
  /** Milliseconds since the epoch. */
  readonly until: number
}

/**
 * The notifier's sections as the file has them: what is kept in the store, and written into the files of all
 * servers.
 */
export type NotifierSections = { readonly [Name in NotifierSection]?: unknown }

/**
 * Reads the notifier's sections of the text of a netq.yml.
 * @param path what the mistakes name
 * @throws ConfigMistakes with all mistakes, in the order of their lines
 */
export async function parseNotifierSections(
  text: string,
  path: string,
): Promise<{ sections: NotifierSections; settings: NotifierSettings }> {
  const [{ z }, { notifierFileSchema }] = await Promise.all([import('zod'), import('./schema.ts')])
  const file = await parseYamlFile(path, text)
  const result = notifierFileSchema(z).safeParse(file.value)
  const errors = [
    ...(result.error?.issues ?? []).flatMap((issue) => toConfigIssues(issue, file)),
    ...validateNames(file),
  ]
  if (!result.success || errors.length > 0) throw new ConfigError(sortByLine(errors))
  const sections = Object.entries(file.value).filter(([name]) => isNotifierSection(name))
  return { sections: Object.fromEntries(sections), settings: toSettings(result.data) }
}

/**
 * The text of a netq.yml with these sections in the place of its own; a section that is absent here is taken
 * out. All else stays, with its comments; so do the comments in a section that says the same already.
 * @throws ConfigMistakes if the text is no YAML
 */
export async function replaceNotifierSections(text: string, sections: NotifierSections): Promise<string> {
  const [{ document, value }, { isDeepStrictEqual }] = await Promise.all([
    parseYamlFile('netq.yml', text),
    import('node:util'),
  ])
  const names = [...Object.keys(value), ...Object.keys(sections)].filter(isNotifierSection)
  let changed = false
  for (const name of new Set(names)) {
    const wanted = sections[name]
    if (name in value && name in sections && isDeepStrictEqual(value[name], wanted)) continue
    changed = true
    if (wanted === undefined) document.delete(name)
    else document.set(name, document.createNode(wanted))
  }
  // An empty rule is written as operators know it, `rule:`.
  return changed ? document.toString({ lineWidth: 0, nullStr: '' }) : text
}

function toSettings(file: NotifierFile): NotifierSettings {
  const notifier = file['netq-notifier']
  const filters = file['notifier-filters'] ?? []
  return {
    logLevel: notifier?.log_level ?? 'info',
    ...(notifier?.syslog_server ? { syslogServer: notifier.syslog_server } : {}),
    integrations: (file['notifier-integrations'] ?? []).map((entry) =>
      applyDefaultProxy(entry, notifier?.proxy),
    ),
    filters: filters.length > 0 ? filters.map(toFilter) : [DEFAULT_FILTER],
    silences: (file['notifier-silences'] ?? []).map(({ name, rule, until }) => ({
      name,
      rule: (rule ?? {}) as FilterRule,
      until,
    })),
  }
}

const DEFAULT_FILTER: NotifierFilter = { name: 'default', rule: {}, output: 'ALL', terminateOnMatch: true }

function toFilter(entry: NonNullable<NotifierFile['notifier-filters']>[number]): NotifierFilter {
  const { name, rule, output, terminate_on_match: terminates } = entry
  const keyword = output?.length === 1 ? parseOutputKeyword(output[0]) : undefined
  return {
    name,
    rule: (rule ?? {}) as FilterRule,
    output: keyword ?? output ?? [],
    terminateOnMatch: terminates ?? true,
  }
}

/** `ALL` and `None` are words, in capitals or not. */
function parseOutputKeyword(output: unknown): 'ALL' | 'None' | undefined {
  const lower = String(output).toLowerCase()
  return lower === 'all' ? 'ALL' : lower === 'none' ? 'None' : undefined
}

/**
 * Names that two entries have, and outputs that are nothing's name. Looks at raw values: others may be wrong
 * as well.
 */
function validateNames(file: ParsedYamlFile): ConfigIssue[] {
  const errors: ConfigIssue[] = []
  const integrations = new Set<unknown>()
  const kinds = {
    'notifier-integrations': 'integration',
    'notifier-filters': 'filter',
    'notifier-silences': 'silence',
  }
  for (const [section, kind] of Object.entries(kinds)) {
    const seen = section === 'notifier-integrations' ? integrations : new Set<unknown>()
    for (const [index, { name }] of getEntries(file, section)) {
      if (typeof name !== 'string') continue
      if (seen.has(name)) {
        errors.push(createConfigIssue(file, [section, index, 'name'], `duplicate ${kind} name ${name}`))
      }
      seen.add(name)
    }
  }
  for (const [index, { output }] of getEntries(file, 'notifier-filters')) {
    if (!Array.isArray(output)) continue
    for (const [position, name] of output.entries()) {
      const problem = validateOutput(name, output, integrations)
      if (problem)
        errors.push(createConfigIssue(file, ['notifier-filters', index, 'output', position], problem))
    }
  }
  return errors
}

function validateOutput(name: unknown, output: unknown[], integrations: Set<unknown>): string | undefined {
  if (typeof name !== 'string') return undefined
  if (parseOutputKeyword(name))
    return output.length === 1 ? undefined : `\`output\` cannot combine ${name} with other outputs`
  if (integrations.has(name) || name === 'syslog') return undefined
  const known = integrations.size === 0 ? 'none is configured' : `configured: ${[...integrations].join(', ')}`
  return `\`output\` refers to unknown integration ${name} (${known})`
}

function getEntries({ value }: ParsedYamlFile, section: string): [number, Record<string, unknown>][] {
  const list = value[section]
  if (!Array.isArray(list)) return []
  return [...list.entries()].filter(([, entry]) => entry !== null && typeof entry === 'object')
}

function sortByLine(errors: readonly ConfigIssue[]): ConfigIssue[] {
  return errors.toSorted((a, b) => (a.line ?? 0) - (b.line ?? 0))
}
