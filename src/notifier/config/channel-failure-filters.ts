import { CHANNEL_KEY_PREFIX } from '../../protocol/alerts/duties.ts'
import type { NotifierFilter, NotifierSettings } from './parse.ts'

/** The dispatcher asks for the settings once for each event and receiver. */
const extendedSettings = new WeakMap<NotifierSettings, NotifierSettings>()

/**
 * Puts filters first that send the failure of a channel, and its recovery, to all the other channels. The
 * operator's filters often send errors to the failing channel alone.
 */
export function withChannelFailureFilters(settings: NotifierSettings): NotifierSettings {
  const known = extendedSettings.get(settings)
  if (known) return known
  const names = settings.integrations.map(({ name }) => name)
  const filters = names.map(
    (failing): NotifierFilter => ({
      name: 'failing-channel',
      rule: { type: 'Cluster', ifname: `\\Q${CHANNEL_KEY_PREFIX}${failing}\\E` },
      output: names.filter((name) => name !== failing),
      terminateOnMatch: true,
    }),
  )
  const extended = { ...settings, filters: [...filters, ...settings.filters] }
  extendedSettings.set(settings, extended)
  return extended
}
