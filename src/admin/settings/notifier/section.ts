import { z } from 'zod'
import type { NotifierSection } from '../../../base/config/yaml-validation.ts'
import { keepSeverity } from '../../../notifier/config/kept-severity.ts'
import { parseNotifierSections, validateOutput } from '../../../notifier/config/parse.ts'
import type { RawNotifierSections } from '../../../notifier/config/silence-edits.ts'
import { parseReceiverNames, serializeSections } from '../../../notifier/store/settings-sync.ts'
import type { RecordWrite } from '../../../settings/configuration-edit.ts'
import { isSecretReference } from '../../../settings/framework/configuration.ts'
import { splitMailServer } from '../../../settings/notifier/channel-spellings.ts'
import { listSecretKeys } from '../../../settings/notifier/channel-types.ts'
import { findRuleProblem } from '../../../settings/notifier/rule-problems.ts'
import { notifierFileSchema } from '../../../settings/notifier/schema.ts'
import {
  type Fields,
  omitEmpty,
  type PlanContext,
  type Problem,
  refuse,
  type Section,
  type StoredHash,
} from '../framework/section.ts'

const { shape } = notifierFileSchema(z)
const MAX_ENTRIES = 1000
/** Changing any other key of a channel changes who gets its secrets. */
const MESSAGE_KEYS = ['severity', 'corrections', 'tag', 'from', 'to']
const DEFAULT_FILTER = { name: 'default', output: ['ALL'] }

const readSections = (hash: StoredHash) => JSON.parse(hash.text || '{}') as Fields

const readEntries = (hash: StoredHash, key: NotifierSection): Map<string, Fields> =>
  new Map(
    ((readSections(hash)[key] ?? []) as Fields[]).map((entry) => [String(entry.name), omitEmpty(entry)]),
  )

const hasProxyPassword = (proxy: unknown): boolean => String(proxy).includes('@') || isSecretReference(proxy)

/** Returns the notifier's settings with the plan's changes to its sections. */
export async function buildPlannedSections({
  stored,
  after,
  listChanged,
}: PlanContext): Promise<RawNotifierSections> {
  const replace = (section: Section, key: NotifierSection, value: unknown) =>
    listChanged(section).length > 0 && { [key]: after(section).size > 0 ? value : undefined }
  const edited = {
    ...readSections(stored(notifierSection)),
    ...replace(notifierSection, 'netq-notifier', Object.fromEntries(after(notifierSection))),
    ...replace(channelsSection, 'notifier-integrations', [...after(channelsSection).values()]),
    ...replace(filtersSection, 'notifier-filters', [...after(filtersSection).values()]),
  }
  const { sections } = await parseNotifierSections(JSON.stringify(edited), 'the notifier settings')
  return sections as RawNotifierSections
}

async function writeNotifier(context: PlanContext): Promise<RecordWrite[]> {
  const text = serializeSections(await buildPlannedSections(context))
  return toNotifierWrites(Number(context.stored(notifierSection).version ?? 0), text)
}

/** Replaces the notifier's settings if they are still at `version`. Throws ConfigError if invalid. */
export async function toNotifierWrites(version: number, text: string): Promise<RecordWrite[]> {
  const previous = version === 0 ? '' : String(version)
  return [
    {
      hash: 'settings',
      field: 'version',
      text: String(version + 1),
      requires: { is: 'unchanged', previous },
    },
    { hash: 'settings', field: 'text', text, receivers: await parseReceiverNames(text) },
  ]
}

export const notifierSection: Section = {
  key: 'notifier',
  noun: 'setting',
  summary: 'What all channels share: the links to the console, a proxy, and a syslog server.',
  hash: 'settings',
  schema: shape['netq-notifier'].unwrap().unwrap(),
  read: (hash) => new Map(Object.entries(readSections(hash)['netq-notifier'] ?? {})),
  isSecret: (_, value) => hasProxyPassword(value),
  write: writeNotifier,
}

const isChannelSecret = (key: string, { type, proxy }: Fields): boolean =>
  key === 'proxy' ? hasProxyPassword(proxy) : listSecretKeys(type).includes(key)

export const channelsSection: Section<Fields> = {
  key: 'channels',
  noun: 'channel',
  summary: 'Where notifications go.',
  hash: 'settings',
  schema: shape['notifier-integrations'].unwrap().unwrap(),
  maxObjects: MAX_ENTRIES,
  read: (hash) => readEntries(hash, 'notifier-integrations'),
  async normalize(entry, name, { before }) {
    const problem = splitMailServer({ ...entry })
    if (problem) refuse(problem, 'server')
    const { sections } = await parseNotifierSections(
      JSON.stringify({ 'notifier-integrations': [keepSeverity(entry, before(channelsSection).get(name))] }),
      name,
    )
    return (sections['notifier-integrations'] as Fields[])[0]!
  },
  isSecret: isChannelSecret,
  getDestination(entry, configuration) {
    const isAddress = (key: string) =>
      ['url', 'webhook', 'proxy'].includes(key) ||
      !(MESSAGE_KEYS.includes(key) || isChannelSecret(key, entry))
    return {
      ...(entry.type !== 'email' && { proxy: configuration(notifierSection).get('proxy') }),
      ...Object.fromEntries(Object.entries(entry).filter(([key]) => isAddress(key))),
    }
  },
  listWarnings({ after, isListed }) {
    const proxy = URL.parse(String(after(notifierSection).get('proxy')))
    return proxy && !isListed(notifierSection, 'proxy') ? [`Channels use the proxy ${proxy.host}.`] : []
  },
  write: writeNotifier,
}

function addDefaultFilter(filters: Map<string, Fields>): Map<string, Fields> {
  return filters.size > 0 ? filters : filters.set(DEFAULT_FILTER.name, DEFAULT_FILTER)
}

export const filtersSection: Section<Fields> = {
  key: 'filters',
  noun: 'filter',
  summary: 'Which notifications go to which channels. The first filter that matches decides.',
  hash: 'settings',
  schema: shape['notifier-filters'].unwrap().unwrap(),
  maxObjects: MAX_ENTRIES,
  isOrdered: true,
  read: (hash) => addDefaultFilter(readEntries(hash, 'notifier-filters')),
  normalize: omitEmpty,
  complete: addDefaultFilter,
  listProblems({ after }) {
    const channels = new Set(after(channelsSection).keys())
    return [...after(filtersSection)].flatMap(([name, { output = [] }]) =>
      (output as string[])
        .flatMap((one, _, all) => validateOutput(one, all, channels) ?? [])
        .map((problem): Problem => [name, problem, 'output']),
    )
  },
  listWarnings: ({ after, listChanged, isListed }) => [
    ...(after(filtersSection).has(DEFAULT_FILTER.name) && !isListed(filtersSection, DEFAULT_FILTER.name)
      ? ['The filter default stays, and takes what no other filter matches.']
      : []),
    ...listChanged(filtersSection).flatMap((name) =>
      Object.entries(after(filtersSection).get(name)?.rule ?? {})
        .flatMap(([key, pattern]) => findRuleProblem(key, pattern) ?? [])
        .map(({ text }) => `Warning: filters ${name}: ${text}`),
    ),
  ],
  write: writeNotifier,
}
