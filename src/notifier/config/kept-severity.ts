import type { NotifierSections } from './parse.ts'

type Channel = Readonly<Record<string, unknown>>

const listChannels = (sections: NotifierSections) => (sections['notifier-integrations'] ?? []) as Channel[]

/**
 * A PagerDuty channel that has WARNING keeps it if it is given again without a severity. The store's
 * migration has given it that value, and the default would stop its pages when an old file or script is used.
 */
export function keepSeverity<Entry extends Channel>(channel: Entry, stored: Channel | undefined): Entry {
  const isKept =
    channel.type === 'pagerduty' &&
    channel.severity === undefined &&
    stored?.type === 'pagerduty' &&
    String(stored.severity).toUpperCase() === 'WARNING'
  return isKept ? { ...channel, severity: stored.severity } : channel
}

/** Applies `keepSeverity` to each channel. */
export function keepSeverities(sections: NotifierSections, stored: NotifierSections): NotifierSections {
  if (!sections['notifier-integrations']) return sections
  const storedByName = new Map(listChannels(stored).map((channel) => [channel.name, channel]))
  const channels = listChannels(sections).map((one) => keepSeverity(one, storedByName.get(one.name)))
  return { ...sections, 'notifier-integrations': channels }
}
