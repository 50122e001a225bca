import { getSeverityRank, type Severity } from '../../../protocol/alerts/notifications.ts'
import { getDefaultSeverity } from '../../../settings/notifier/default-severity.ts'
import type { Fields, Objects } from '../framework/section.ts'

interface RuleRouting {
  readonly severity?: Severity | undefined
  readonly channels?: readonly string[] | undefined
}

/** Lists the channels that a rule cannot reach through the filters, because its severity is too low. */
export function listUnreachedChannels(rule: RuleRouting, channels: Objects<Fields>): string[] {
  if (rule.channels?.some((name) => channels.has(name))) return []
  const isAboveRule = ({ type, severity = getDefaultSeverity(String(type)) }: Fields) =>
    getSeverityRank(String(severity).toUpperCase() as Severity) > getSeverityRank(rule.severity!)
  return [...channels].flatMap(([name, channel]) => (isAboveRule(channel) ? name : []))
}
