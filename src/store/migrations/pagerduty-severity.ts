/**
 * In format 1, a PagerDuty channel without a severity got everything. It now gets `WARNING` and above, so the
 * threshold rules that reached it with `INFO`, which was their default, must change too.
 */

import { isFullRegexMatch } from '../../base/text/parse/regex.ts'
import { defineMigration } from './migration.ts'

const MAX_RULE_CHANNELS = 20

interface Channel {
  readonly name: string
  readonly type: string
  readonly severity?: string
}

interface Filter {
  readonly rule?: Readonly<Record<string, string>> | null
  readonly output?: readonly string[] | null
  readonly terminate_on_match?: boolean | null
}

interface Sections {
  readonly 'notifier-integrations'?: readonly Channel[] | null
  readonly 'notifier-filters'?: readonly Filter[] | null
}

interface Rule {
  readonly severity: string
  readonly channels: readonly string[]
}

const needsSeverity = ({ type, severity }: Channel): boolean => type === 'pagerduty' && severity === undefined

/** Keeps the order of the keys in which netq.yml is compared with the store. */
function addSeverity({ name, type, ...keys }: Channel): Channel {
  const sorted = Object.entries({ ...keys, severity: 'WARNING' }).sort(([a], [b]) => (a < b ? -1 : 1))
  return { name, type, ...Object.fromEntries(sorted) }
}

/** True if the filter can match an alert of this severity, on some host. */
function canMatch({ rule }: Filter, severity: 'INFO' | 'WARNING'): boolean {
  const { type = 'Alert', severity: pattern = 'INFO' } = rule ?? {}
  const isLowest = ['INFO', severity].includes(pattern.toUpperCase())
  return isFullRegexMatch(type, 'Alert') && (isLowest || isFullRegexMatch(pattern, severity))
}

/** Lists the channels to which the filters can send an alert with the severity INFO. */
function listReached(filters: readonly Filter[], channels: readonly Channel[]): Channel[] {
  const outputs: string[] = []
  for (const { rule, output, terminate_on_match } of filters.filter((one) => canMatch(one, 'INFO'))) {
    outputs.push(...(output ?? []))
    const matchesAll = Object.keys(rule ?? {}).every((key) => key === 'type' || key === 'severity')
    if (matchesAll && terminate_on_match !== false) break
  }
  const hasAll = filters.length === 0 || outputs.some((name) => name.toUpperCase() === 'ALL')
  return channels.filter(
    ({ name, severity = 'INFO' }) => severity.toUpperCase() === 'INFO' && (hasAll || outputs.includes(name)),
  )
}

/** Returns the keys with which a rule that follows the filters still reaches PagerDuty, if it needs any. */
function planRuleChange(filters: readonly Filter[], channels: readonly Channel[]): Partial<Rule> | undefined {
  const reached = listReached(filters, channels)
  if (!reached.some(needsSeverity)) return undefined
  if (filters.every((filter) => canMatch(filter, 'INFO') === canMatch(filter, 'WARNING')))
    return { severity: 'WARNING' }
  // The filters would send a WARNING elsewhere. The channels that a rule names get every severity.
  const pagersFirst = reached.toSorted((a, b) => Number(needsSeverity(b)) - Number(needsSeverity(a)))
  return { channels: pagersFirst.slice(0, MAX_RULE_CHANNELS).map(({ name }) => name) }
}

export const pagerDutySeverityMigration = defineMigration({
  from: 1,
  description: 'A PagerDuty channel without a severity gets WARNING, and threshold rules still reach it',
  hashes: ['settings', 'thresholds'],
  migrate({ settings, thresholds }) {
    const sections = JSON.parse(settings.text || '{}') as Sections
    const channels = sections['notifier-integrations'] ?? []
    if (!channels.some(needsSeverity)) return { settings, thresholds }
    const change = planRuleChange(sections['notifier-filters'] ?? [], channels)
    const migrateRule = (text: string) => {
      const rule = JSON.parse(text) as Rule
      const followsFilters = !channels.some(({ name }) => rule.channels.includes(name))
      return rule.severity === 'INFO' && followsFilters ? JSON.stringify({ ...rule, ...change }) : text
    }
    const migrated = channels.map((channel) => (needsSeverity(channel) ? addSeverity(channel) : channel))
    const rules = Object.entries(thresholds).map(([name, text]) => [name, migrateRule(text)])
    return {
      settings: { ...settings, text: JSON.stringify({ ...sections, 'notifier-integrations': migrated }) },
      thresholds: Object.fromEntries(rules),
    }
  },
})
