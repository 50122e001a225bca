import { PROTOCOL_VERSIONS } from '../../base/protocol/version.ts'
import { listSilenceEntries } from '../definitions/silence.ts'
import { listRuleSelectors } from '../dispatch/rule-selectors.ts'
import type { MasterStoreOperations } from './notifier-store.ts'
import { parseStoredSettings } from './settings-sync.ts'

/**
 * Makes a store refuse settings that an older server cannot parse, which would stop all of its notifications.
 * Commands and edits of netq.yml both publish through it.
 * @param requireProtocol rejects if a server has an older protocol
 */
export function guardSettingsProtocol(
  store: MasterStoreOperations,
  requireProtocol: (version: number) => Promise<void>,
): MasterStoreOperations {
  return {
    ...store,
    async publish(version, text) {
      const required = await findRequiredProtocol(text)
      // If an older server joined later, other edits, such as a silence, must remain possible.
      if (required > (await findRequiredProtocol((await store.settings()).text)))
        await requireProtocol(required)
      return store.publish(version, text)
    },
  }
}

async function findRequiredProtocol(text: string): Promise<number> {
  const settings = await parseStoredSettings(text)
  // An older server rejects these keys, even if they are empty or the silence has ended.
  if (
    listSilenceEntries(text).some((entry) => 'weekly' in entry) ||
    settings.integrations.some((entry) => 'corrections' in entry)
  )
    return PROTOCOL_VERSIONS.watermarks
  if (listSilenceEntries(text).some((entry) => 'from' in entry || 'comment' in entry || 'by' in entry))
    return PROTOCOL_VERSIONS.maintenance
  if (settings.consoleUrl !== undefined) return PROTOCOL_VERSIONS.maintenance
  // An older master would take a label selector for a regular expression that matches no host.
  if (listRuleSelectors(settings, Date.now()).length > 0) return PROTOCOL_VERSIONS.labels
  const { integrations } = settings
  const sections = JSON.parse(text || '{}') as { 'netq-notifier'?: { proxy?: string } | null }
  const proxies = integrations.map((entry) => (entry.type === 'email' ? undefined : entry.proxy))
  const isNew =
    integrations.some(({ type, ca }) => type === 'alertmanager' || ca !== undefined) ||
    [sections['netq-notifier']?.proxy, ...proxies].some(
      (proxy) => URL.parse(proxy ?? '')?.protocol === 'https:',
    )
  return isNew ? PROTOCOL_VERSIONS.alerts : PROTOCOL_VERSIONS.initial
}
