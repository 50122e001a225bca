import { hasLostSecret } from '../../settings/framework/lost-secret.ts'
import { type Integration, listSecretKeys } from '../../settings/notifier/channel-types.ts'
import type { SyslogServer } from '../../settings/notifier/syslog-server.ts'
import { type Channel, type Event, SEVERITIES } from '../channel.ts'
import { alertmanagerIntegration } from './alertmanager.ts'
import { describeCa } from './ca.ts'
import { emailIntegration } from './email.ts'
import type { ChannelContext, IntegrationType } from './integration-type.ts'
import { LogFileChannel } from './log-file.ts'
import { createLostSecretChannel } from './lost-secret.ts'
import { pagerDutyIntegration } from './pagerduty.ts'
import { slackIntegration } from './slack.ts'
import { createSyslogChannel } from './syslog.ts'
import { webhookIntegration } from './webhook.ts'

const INTEGRATION_TYPES: { readonly [Type in Integration['type']]: IntegrationType<Type> } = {
  slack: slackIntegration,
  pagerduty: pagerDutyIntegration,
  webhook: webhookIntegration,
  email: emailIntegration,
  alertmanager: alertmanagerIntegration,
}

/** A destination of notifications: an integration, the log file or a remote syslog server. */
export type Receiver =
  | Integration
  | { readonly type: 'syslog'; readonly name: 'syslog' }
  | { readonly type: 'syslog-server'; readonly name: 'syslog-server'; readonly server: SyslogServer }

/** Lists the log file, the syslog server if one is set, and the integrations. Their names are unique. */
export function listReceivers(settings: {
  readonly syslogServer?: SyslogServer
  readonly integrations: readonly Integration[]
}): Receiver[] {
  const server = settings.syslogServer
  return [
    { type: 'syslog', name: 'syslog' },
    ...(server ? [{ type: 'syslog-server', name: 'syslog-server', server } as const] : []),
    ...settings.integrations,
  ]
}

/** Creates a channel. It does not connect until the first notification. */
export function createChannel(
  receiver: Receiver,
  options: Omit<ChannelContext, 'timeoutMs'> & Partial<ChannelContext>,
): Channel {
  const context = { timeoutMs: 10_000, ...options }
  if (receiver.type === 'syslog') return new LogFileChannel(context)
  if (receiver.type === 'syslog-server') return createSyslogChannel(receiver.server, context)
  if (hasLostSecret(receiver)) return createLostSecretChannel()
  return getIntegrationType(receiver).createChannel(receiver, context)
}

export function meetsMinSeverity({ severity, recovers }: Event, integration: Integration): boolean {
  if (recovers && getIntegrationType(integration).tracksIncidents) return true
  return SEVERITIES.indexOf(severity) >= SEVERITIES.indexOf(integration.severity)
}

/** Applies the global proxy to an HTTP integration that does not set its own. */
export function applyDefaultProxy(integration: Integration, proxy: string | undefined): Integration {
  if (integration.type === 'email' || proxy === undefined || integration.proxy !== undefined)
    return integration
  return { ...integration, proxy }
}

/** Matches the credentials in a proxy URL. */
const URL_CREDENTIALS = /(?<=^\s*https?:[/\\]*)[^/\\].*(?=@)/i

/** Returns an integration's settings as strings, with secrets hidden. */
export function redactIntegration(integration: Integration): Record<string, string> {
  const secrets = listSecretKeys(integration.type)
  const redact = (key: string, value: unknown) => {
    if (secrets.includes(key)) return '(hidden)'
    if (key === 'ca') return describeCa(String(value))
    return key === 'proxy' ? String(value).replace(URL_CREDENTIALS, '(hidden)') : [value].flat().join(', ')
  }
  return Object.fromEntries(Object.entries(integration).map(([key, value]) => [key, redact(key, value)]))
}

function getIntegrationType<Type extends Integration['type']>(integration: {
  type: Type
}): IntegrationType<Type> {
  return INTEGRATION_TYPES[integration.type]
}
