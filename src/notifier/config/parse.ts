import { ConfigError, type ConfigIssue, formatIssue } from '../../base/config/config-error.ts'
import { YamlEditor } from '../../base/config/yaml/editing.ts'
import {
  createConfigIssue,
  isNotifierSection,
  type NotifierSection,
  type ParsedYamlFile,
  parseYamlFile,
  toConfigIssues,
} from '../../base/config/yaml-validation.ts'
import type { LogLevel } from '../../base/platform/log.ts'
import { parseIsoTime } from '../../base/text/parse/time.ts'
import type { FilterRule } from '../../protocol/alerts/notifications.ts'
import { type Silence, toSilence } from '../../protocol/notifier/silence.ts'
import { normalizeChannelSpellings } from '../../settings/notifier/channel-spellings.ts'
import type { Integration } from '../../settings/notifier/channel-types.ts'
import { findRuleProblem } from '../../settings/notifier/rule-problems.ts'
import type { NotifierConfigFile } from '../../settings/notifier/schema.ts'
import type { SyslogServer } from '../../settings/notifier/syslog-server.ts'
import { applyDefaultProxy } from '../channels/index.ts'
import { findUnresolvedSecrets } from './unresolved-secrets.ts'

/** The notifier's sections of netq.yml, validated and with defaults applied. JSON-serializable. */
export interface NotifierSettings {
  readonly logLevel: LogLevel
  readonly syslogServer?: SyslogServer
  /** Where notifications link to, in place of the sending server's address. */
  readonly consoleUrl?: string
  readonly integrations: readonly Integration[]
  /** In evaluation order. If the file has none, this holds `default`, which sends everything to ALL. */
  readonly filters: readonly NotifierFilter[]
  readonly silences: readonly Silence[]
  /** The hostnames that each label selector in a rule selects at present; see `withSelectedHosts`. */
  readonly selectedHosts?: Readonly<Record<string, readonly string[]>>
}

export interface NotifierFilter {
  readonly name: string
  readonly rule: FilterRule
  /** The integrations that get the event in addition to syslog. `None` drops it, even from syslog. */
  readonly output: readonly string[] | 'ALL' | 'None'
  /** If true, a matching event is not evaluated against later filters. */
  readonly terminateOnMatch: boolean
}

/** The notifier's sections as written in netq.yml. This form is stored and synced to every server. */
export type NotifierSections = { readonly [Name in NotifierSection]?: unknown }

/**
 * Parses and validates the notifier's sections of a netq.yml text.
 * @param path the file name to use in error messages
 * @throws a configuration error that lists every problem in line order
 */
export async function parseNotifierSections(
  text: string,
  path: string,
): Promise<{ sections: NotifierSections; settings: NotifierSettings; warnings: string[] }> {
  const { file, schema, warnings } = await parseNotifierFile(path, text)
  const result = schema.safeParse(file.value)
  const schemaErrors = (result.error?.issues ?? []).flatMap((issue) => toConfigIssues(issue, file))
  const errors = [...schemaErrors, ...validateNames(file)]
  if (!result.success || errors.length > 0)
    throw new ConfigError(errors.sort((a, b) => (a.line ?? 0) - (b.line ?? 0)))
  return {
    sections: toStoredSections(file),
    settings: toSettings(result.data),
    warnings: [...warnings, ...listRuleIssues(file)].map(formatIssue),
  }
}

/** Throws a configuration error if a valid netq.yml has a new secret that is an unresolved reference. */
export async function requireResolvedSecrets(
  text: string,
  path: string,
  stored: NotifierSections,
): Promise<void> {
  const issues = findUnresolvedSecrets((await parseNotifierFile(path, text)).file, stored)
  if (issues.length > 0) throw new ConfigError(issues)
}

async function parseNotifierFile(path: string, text: string) {
  const [{ z }, { notifierFileSchema }] = await Promise.all([
    import('zod'),
    import('../../settings/notifier/schema.ts'),
  ])
  const schema = notifierFileSchema(z)
  const file = await parseYamlFile(path, text, schema)
  normalizeSpellings(file)
  return { file, schema, warnings: normalizeChannelSpellings(file) }
}

const STRICT_ISO_TIME = /^\d{4}-\d\d-\d\dT\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:\d\d)$/

/** Rewrites values in place to the one spelling that the store holds. */
function normalizeSpellings(file: ParsedYamlFile): void {
  for (const [, silence] of getEntries(file, 'notifier-silences')) {
    const until = String(silence.until)
    const time = STRICT_ISO_TIME.test(until) ? undefined : parseIsoTime(until)
    if (time !== undefined) silence.until = new Date(time).toISOString().replace('.000Z', 'Z')
  }
  // NetQ's sample file has `severity: INFO,`. It also allowed debug, which like INFO sends everything.
  for (const [, integration] of getEntries(file, 'notifier-integrations')) {
    if (typeof integration.severity === 'string')
      integration.severity = integration.severity.replace(/,$/, '').replace(/^debug$/i, 'INFO')
  }
}

function toStoredSections({ value }: ParsedYamlFile): NotifierSections {
  return Object.fromEntries(Object.entries(value).filter(([name]) => isNotifierSection(name)))
}

/**
 * Returns the netq.yml text with its notifier sections replaced, removing those absent from `sections`. Other
 * sections and unchanged ones keep their comments. Throws if the text is not valid YAML.
 */
export async function replaceNotifierSections(text: string, sections: NotifierSections): Promise<string> {
  const { file } = await parseNotifierFile('netq.yml', text)
  const value = toStoredSections(file)
  const editor = new YamlEditor(file.document)
  const { isDeepStrictEqual } = await import('node:util')
  const names = [...Object.keys(value), ...Object.keys(sections)].filter(isNotifierSection)
  let changed = false
  for (const name of new Set(names)) {
    const wanted = sections[name]
    if (name in value && name in sections && isDeepStrictEqual(value[name], wanted)) continue
    changed = true
    editor.set([name], wanted)
  }
  return changed ? editor.toString() : text
}

function toSettings(file: NotifierConfigFile): NotifierSettings {
  const notifier = file['netq-notifier']
  const integrations = file['notifier-integrations'] ?? []
  const filters = file['notifier-filters'] ?? []
  const silences = file['notifier-silences'] ?? []
  return {
    logLevel: notifier?.log_level ?? 'info',
    ...(notifier?.console_url && { consoleUrl: notifier.console_url }),
    ...(notifier?.syslog_server ? { syslogServer: notifier.syslog_server } : {}),
    integrations: integrations.map((entry) => applyDefaultProxy(entry, notifier?.proxy)),
    filters: filters.length > 0 ? filters.map(toFilter) : [DEFAULT_FILTER],
    silences: silences.map(toSilence),
  }
}

const DEFAULT_FILTER: NotifierFilter = { name: 'default', rule: {}, output: 'ALL', terminateOnMatch: true }

function toFilter(entry: NonNullable<NotifierConfigFile['notifier-filters']>[number]): NotifierFilter {
  const { name, rule, output, terminate_on_match: terminates } = entry
  const keyword = output?.length === 1 ? parseOutputKeyword(output[0]) : undefined
  const outputs = keyword ?? output ?? []
  return { name, rule: (rule ?? {}) as FilterRule, output: outputs, terminateOnMatch: terminates ?? true }
}

/** `ALL` and `None` are case-insensitive. */
function parseOutputKeyword(output: unknown): 'ALL' | 'None' | undefined {
  const lower = String(output).toLowerCase()
  return lower === 'all' ? 'ALL' : lower === 'none' ? 'None' : undefined
}

/** Finds duplicate names and unknown outputs. It reads raw values, so it also runs if the schema fails. */
function validateNames(file: ParsedYamlFile): ConfigIssue[] {
  const errors: ConfigIssue[] = []
  const integrations = new Set<unknown>()
  for (const kind of ['channel', 'filter', 'silence']) {
    const section = kind === 'channel' ? 'notifier-integrations' : `notifier-${kind}s`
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

/** These are only warnings, because earlier releases loaded such files. */
function listRuleIssues(file: ParsedYamlFile): ConfigIssue[] {
  return ['notifier-filters', 'notifier-silences'].flatMap((section) =>
    getEntries(file, section).flatMap(([index, { rule, until }]) => {
      if (typeof until === 'string' && parseIsoTime(until)! <= Date.now()) return []
      return Object.entries((rule ?? {}) as FilterRule).flatMap(([key, pattern]) => {
        const problem = findRuleProblem(key, pattern)
        return problem ? [createConfigIssue(file, [section, index, 'rule', key], problem.text)] : []
      })
    }),
  )
}

export function validateOutput(
  name: unknown,
  output: unknown[],
  integrations: Set<unknown>,
): string | undefined {
  if (typeof name !== 'string') return undefined
  if (parseOutputKeyword(name))
    return output.length === 1 ? undefined : `\`output\` cannot combine ${name} with other outputs`
  if (integrations.has(name) || name === 'syslog') return undefined
  const known = integrations.size === 0 ? 'none is configured' : `configured: ${[...integrations].join(', ')}`
  return `\`output\` refers to unknown channel ${name} (${known})`
}

function getEntries({ value }: ParsedYamlFile, section: string): [number, Record<string, unknown>][] {
  const list = value[section]
  if (!Array.isArray(list)) return []
  return [...list.entries()].filter(([, entry]) => entry !== null && typeof entry === 'object')
}
