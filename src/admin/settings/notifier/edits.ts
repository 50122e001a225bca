import { keepSeverity } from '../../../notifier/config/kept-severity.ts'
import {
  appendSilence,
  type RawNotifierSections,
  type SectionEntry,
} from '../../../notifier/config/silence-edits.ts'
import type { NotifierConfigEdit } from '../../../protocol/cluster/local-api.ts'
import { type CommandResult, commandResults } from '../../../protocol/messages/command-results.ts'
import { ApiError, apiErrors } from '../../../protocol/messages/errors.ts'

/** The implicit filter when none is configured. It is written out when the first filter is added. */
const DEFAULT_FILTER: SectionEntry = { name: 'default', rule: null, output: ['ALL'] }

/**
 * Applies one command to the sections in place. The caller validates the result against the schema.
 * @throws if the command cannot be applied
 */
export function applyNotifierEdit(
  sections: RawNotifierSections,
  edit: NotifierConfigEdit,
  now: number,
  settledNow = now,
): CommandResult {
  switch (edit.do) {
    case 'add-integration':
      return addIntegration(sections, edit)
    case 'add-filter':
      return addFilter(sections, edit)
    case 'add-silence':
      return addSilence(sections, edit, now, settledNow)
    case 'set-loglevel':
      setKey(sections, 'log_level', edit.level)
      return commandResults.create('log-level-set', { level: edit.level })
    case 'del-loglevel':
      if (!setKey(sections, 'log_level', undefined)) throw new ApiError(apiErrors.create('no-log-level'))
      return commandResults.create('log-level-deleted')
    case 'set-console-url':
      setKey(sections, 'console_url', edit.url)
      return commandResults.create('console-url-set', { server: edit.url })
    case 'del-console-url':
      if (!setKey(sections, 'console_url', undefined)) throw new ApiError(apiErrors.create('no-console-url'))
      return commandResults.create('console-url-deleted')
    case 'set-syslog':
      setKey(sections, 'syslog_server', edit.server)
      return commandResults.create('syslog-set', { server: edit.server })
    case 'del-syslog':
      if (!setKey(sections, 'syslog_server', undefined))
        throw new ApiError(apiErrors.create('no-syslog-server'))
      return commandResults.create('syslog-deleted')
    case 'del':
      return remove(sections, edit)
  }
}

/** Sets or deletes a key in the `netq-notifier` section. Returns true if the key existed. */
function setKey(sections: RawNotifierSections, key: string, value: string | undefined): boolean {
  const { [key]: previous, ...rest } = sections['netq-notifier'] ?? {}
  const section = value === undefined ? rest : { ...rest, [key]: value }
  if (Object.keys(section).length > 0) sections['netq-notifier'] = section
  else delete sections['netq-notifier']
  return previous !== undefined
}

type Edit<Action extends NotifierConfigEdit['do']> = Extract<NotifierConfigEdit, { do: Action }>

/** Adding an existing name replaces all keys of that integration. */
function addIntegration(sections: RawNotifierSections, edit: Edit<'add-integration'>): CommandResult {
  const { type, name, keys } = edit
  const items = sections['notifier-integrations'] ?? []
  sections['notifier-integrations'] = items
  const at = items.findIndex((item) => item.name === name)
  const item = { name, type, ...keys }
  if (at < 0) {
    items.push(item)
    return commandResults.create('item-added', { what: 'integration', name })
  }
  if (items[at]!.type !== type)
    throw new ApiError(apiErrors.create('of-another-type', { name, type: String(items[at]!.type) }))
  items[at] = keepSeverity(item, items[at])
  return commandResults.create('item-changed', { what: 'integration', name })
}

/** Adding an existing name adds a rule or an output to that filter, or moves it. */
function addFilter(sections: RawNotifierSections, edit: Edit<'add-filter'>): CommandResult {
  const items = sections['notifier-filters'] ?? []
  sections['notifier-filters'] = items
  if (items.length === 0 && edit.name !== DEFAULT_FILTER.name) items.push({ ...DEFAULT_FILTER })
  const at = items.findIndex(({ name }) => name === edit.name)
  const item: SectionEntry = at < 0 ? { name: edit.name } : items[at]!
  if (edit.rule) item.rule = { ...(item.rule as object | null), [edit.rule[0]]: edit.rule[1] }
  else if (at < 0) item.rule = null
  if (edit.output !== undefined) item.output = mergeOutputs(item.output, edit.output)
  const anchor = edit.before ?? edit.after
  const code = at < 0 ? 'item-added' : 'item-changed'
  const result = commandResults.create(code, { what: 'filter', name: edit.name })
  if (at >= 0 && anchor === undefined) return result
  const others = items.filter((other) => other !== item)
  others.splice(findFilterPosition(others, edit), 0, item)
  sections['notifier-filters'] = others
  return result
}

/** By default, a new filter goes before the default filter, because nothing after that one matches. */
function findFilterPosition(others: SectionEntry[], { before, after }: Edit<'add-filter'>): number {
  const anchor = before ?? after ?? DEFAULT_FILTER.name
  const at = others.findIndex(({ name }) => name === anchor)
  if (at >= 0) return after === undefined ? at : at + 1
  if (before === undefined && after === undefined) return others.length
  throw new ApiError(apiErrors.create('no-filter', { name: anchor, known: toNames(others) }))
}

function mergeOutputs(current: unknown, output: string): string[] {
  const words = output.split(',').filter((word) => word !== '')
  // None and ALL replace the list; integration names are appended to it.
  if (words.some(isAllOrNone)) return words
  const names = (Array.isArray(current) ? current : []).filter((name) => !isAllOrNone(name))
  return [...new Set([...names, ...words])]
}

const isAllOrNone = (word: unknown) => /^(none|all)$/i.test(String(word))

function addSilence(
  sections: RawNotifierSections,
  edit: Edit<'add-silence'>,
  now: number,
  settledNow: number,
): CommandResult {
  const { until: end, forMs = 0 } = edit
  const [key, value] = edit.rule
  const silence = { rule: { [key]: value }, until: end ?? now + forMs }
  const { name, until } = appendSilence(sections, silence, now, settledNow)
  return commandResults.create('silence-added', { name, key, value, until })
}

function remove(sections: RawNotifierSections, { what, name }: Edit<'del'>): CommandResult {
  const section =
    what === 'filter' || what === 'silence' ? (`notifier-${what}s` as const) : 'notifier-integrations'
  const items = sections[section] ?? []
  const matches = (item: SectionEntry) =>
    item.name === name && (section !== 'notifier-integrations' || item.type === what)
  if (!items.some(matches)) {
    const known = toNames(items.filter(({ type }) => section !== 'notifier-integrations' || type === what))
    throw new ApiError(apiErrors.create('nothing-called', { what, name, known }))
  }
  const filters = section === 'notifier-integrations' ? findFiltersUsing(sections, name) : []
  if (filters.length > 0) throw new ApiError(apiErrors.create('in-use', { name, filters }))
  sections[section] = items.filter((item) => !matches(item))
  return commandResults.create('item-deleted', { what, name })
}

function findFiltersUsing(sections: RawNotifierSections, integration: string): string[] {
  return (sections['notifier-filters'] ?? [])
    .filter(({ output }) => Array.isArray(output) && output.includes(integration))
    .map(({ name }) => name)
}

function toNames(items: readonly SectionEntry[]): string[] {
  return items.map(({ name }) => name)
}
