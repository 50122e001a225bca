import { isDeepStrictEqual } from 'node:util'
import { omitStartTime, parseFileRules, parseTraceRules } from '../../settings/intent/schema.ts'
import type { StoredLabels } from '../../settings/labels/schema.ts'
import type { RestoreItem } from '../../settings/restore-rules.ts'

/** The parts of a setting that an operator knows by name, each with its stored text. */
export type SettingRecords = ReadonlyMap<string, string>

type StoredHash = Readonly<Record<string, string>>

const FILTER_NOUN = 'filter'
const NOTIFIER_NOUNS: Readonly<Record<string, string>> = {
  'notifier-integrations': 'channel',
  'notifier-filters': FILTER_NOUN,
  'notifier-silences': 'silence',
}

/** The settings that are one document, by key. Any other hash has one record per field. */
const SPLITTERS: Readonly<Record<string, (hash: StoredHash) => [name: string, value: unknown][]>> = {
  'c:settings': ({ text }) =>
    Object.entries(JSON.parse(text || '{}') as object).flatMap(([section, value]): [string, unknown][] =>
      Array.isArray(value)
        ? value.map((entry) => [`${NOTIFIER_NOUNS[section] ?? section} ${entry.name}`, entry])
        : Object.entries(value ?? {}),
    ),
  'c:labels': ({ text }) => {
    const { cli = {}, ansible = {} } = JSON.parse(text ?? '{}') as Partial<StoredLabels>
    return Object.keys({ ...cli, ...ansible }).map((node) => [node, [cli[node], ansible[node]]])
  },
  'c:intent': (hash) =>
    [...parseFileRules(hash), ...parseTraceRules(hash)].map((rule) => [rule.name, omitStartTime(rule)]),
}

/** Splits a stored setting into its records. */
export function toSettingRecords({ key }: RestoreItem, hash: StoredHash): SettingRecords {
  const split = SPLITTERS[key]
  return new Map(
    split ? split(hash).map(([name, value]) => [name, JSON.stringify(value)]) : Object.entries(hash),
  )
}

/** Filters are the only records whose order matters: the first match routes an event. */
const listSharedFilters = (records: SettingRecords, other: SettingRecords): string[] =>
  [...records.keys()].filter((name) => name.startsWith(`${FILTER_NOUN} `) && other.has(name))

/** Lists the names of the records that turn `current` into `saved`. */
export function compareRecords(current: SettingRecords, saved: SettingRecords) {
  const changed = [...saved.keys()].filter(
    (name) => current.has(name) && current.get(name) !== saved.get(name),
  )
  const isReordered = !isDeepStrictEqual(listSharedFilters(current, saved), listSharedFilters(saved, current))
  return {
    added: [...saved.keys()].filter((name) => !current.has(name)),
    changed: isReordered ? [...changed, 'the order of the filters'] : changed,
    removed: [...current.keys()].filter((name) => !saved.has(name)),
  }
}

/** Formats the lists that have names, each after its label. It never shows a value, which may be a secret. */
export const formatRecordNames = (lists: Readonly<Record<string, readonly string[]>>): string =>
  Object.entries(lists)
    .filter(([, names]) => names.length > 0)
    .map(([label, names]) => `${label} ${names.toSorted().join(', ')}`.trim())
    .join('; ')
