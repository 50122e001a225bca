import { formatIsoSeconds } from '../../base/text/parse/time.ts'
import { defineMigration } from './migration.ts'

interface Entry {
  readonly name: string
  readonly by?: string | null
  readonly change?: string
  readonly comment?: string | null
}

interface Sections {
  readonly 'notifier-silences'?: readonly Entry[] | null
}

interface Rule {
  readonly name: string
  readonly suppressedAt?: number
  readonly suppressedUntil?: number
}

/** Format 1 ignored a suppression that was dated further ahead, because a wrong clock had created it. */
const MAX_LEAD_MS = 300_000

/** The keys are in the order in which netq.yml is compared with the store, here and below. */
function toSilence(name: string, { name: rule, suppressedAt, suppressedUntil }: Rule) {
  return {
    name,
    ...(suppressedAt && { from: formatIsoSeconds(suppressedAt - MAX_LEAD_MS) }),
    rule: { rule },
    until: formatIsoSeconds(suppressedUntil!),
  }
}

export const thresholdSilenceMigration = defineMigration({
  from: 1,
  description: 'The suppression of a threshold rule is a silence',
  hashes: ['thresholds', 'settings'],
  migrate({ thresholds, settings }) {
    const sections = JSON.parse(settings.text || '{}') as Sections
    const silences = [...(sections['notifier-silences'] ?? [])]
    const rules: Record<string, string> = {}
    for (const name of Object.keys(thresholds).sort()) {
      const rule = JSON.parse(thresholds[name]!) as Rule
      const { suppressedAt, suppressedUntil, ...kept } = rule
      if (suppressedUntil === undefined) continue
      rules[name] = JSON.stringify(kept)
      let number = 1
      while (silences.some((silence) => silence.name === `silence-${number}`)) number++
      silences.push(toSilence(`silence-${number}`, rule))
    }
    if (Object.keys(rules).length === 0) return { thresholds, settings }
    const text = JSON.stringify({ ...sections, 'notifier-silences': silences })
    return { thresholds: { ...thresholds, ...rules }, settings: { version: '1', ...settings, text } }
  },
})

function addChange(silence: Entry): Entry {
  const change = /^until netq change end ([\w.-]{1,64})$/.exec(silence.comment ?? '')?.[1]
  if (change === undefined) return silence
  const { name, by, ...rest } = silence
  return { name, ...(by !== undefined && { by }), change, ...rest }
}

export const changeSilenceMigration = defineMigration({
  from: 1,
  description: 'The silence of a change has the name of the change as a key',
  hashes: ['settings'],
  migrate({ settings }) {
    const sections = JSON.parse(settings.text || '{}') as Sections
    const silences = sections['notifier-silences']
    if (!silences) return { settings }
    const text = JSON.stringify({ ...sections, 'notifier-silences': silences.map(addChange) })
    return { settings: { ...settings, text } }
  },
})
