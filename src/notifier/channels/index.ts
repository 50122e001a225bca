import type { z } from 'zod'
import { emailIntegration } from './email.ts'
import type { ChannelContext, IntegrationType } from './integration-type.ts'
import { LogFileChannel } from './log-file.ts'
import { pagerDutyIntegration } from './pagerduty.ts'
import { slackIntegration } from './slack.ts'
import type { SyslogServer } from './syslog.ts'
import { createSyslogChannel } from './syslog.ts'
import { type Channel, type Event, SEVERITIES } from './types.ts'
import { webhookIntegration } from './webhook.ts'

/** Every kind of integration. The schema of netq.yml and what is shown of it derive from this list. */
const INTEGRATION_TYPES = [
  slackIntegration,
  pagerDutyIntegration,
  webhookIntegration,
  emailIntegration,
] as const

/** An entry of `notifier-integrations`, validated: the keys are those of the file. */
export type Integration = z.infer<ReturnType<(typeof INTEGRATION_TYPES)[number]['schema']>>

/** Whatever notifications are sent to: the integrations, and what is there without being one. */
export type Receiver =
  | Integration
  | { readonly type: 'syslog'; readonly name: 'syslog' }
  | { readonly type: 'syslog-server'; readonly name: 'syslog-server'; readonly server: SyslogServer }

/**
 * All receivers, each with a name of its own: the log file, the syslog server if one is set, the
 * integrations.
 */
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

/** The schema of one entry. */
export function integrationSchema(zod: typeof z) {
  const schemas = INTEGRATION_TYPES.map((entry) => entry.schema(zod)) as unknown as [
    ReturnType<(typeof INTEGRATION_TYPES)[number]['schema']>,
  ]
  return zod.discriminatedUnion('type', schemas, {
    error: `an integration requires a \`type\`, one of ${INTEGRATION_TYPES.map(({ type }) => type).join(', ')}`,
  })
}

/** Constructs only: nothing is opened before the first notification. `close` ends what is open. */
export function createChannel(
  receiver: Receiver,
  options: Omit<ChannelContext, 'timeoutMs'> & Partial<ChannelContext>,
): Channel {
  const context = { timeoutMs: 10_000, ...options }
  if (receiver.type === 'syslog') return new LogFileChannel(context)
  if (receiver.type === 'syslog-server') return createSyslogChannel(receiver.server, context)
  return getIntegrationType(receiver).createChannel(receiver, context)
}

/** Whether an integration gets an event, as far as its own severity goes. */
export function meetsMinSeverity({ severity, recovers }: Event, integration: Integration): boolean {
  if (recovers && getIntegrationType(integration).tracksIncidents) return true
  return SEVERITIES.indexOf(severity) >= SEVERITIES.indexOf(integration.severity)
}

/** An integration that goes by a proxy if it can (mail and syslog cannot) and has none of its own. */
export function applyDefaultProxy(integration: Integration, proxy: string | undefined): Integration {
  const usesHttp = integration.type !== 'email'
  return usesHttp && proxy !== undefined && integration.proxy === undefined
    ? { ...integration, proxy }
    : integration
}

/** The password of a proxy is in its address. */
const URL_CREDENTIALS = /(?<=^http:\/\/)[^@]*(?=@)/

/** An integration as it may be shown: its keys, with the values of those that are secret replaced. */
export function redactIntegration(integration: Integration): Record<string, string> {
  const { secrets } = getIntegrationType(integration)
  return Object.fromEntries(
    Object.entries(integration).map(([key, value]) => [
      key,
      secrets.includes(key as never)
        ? '(hidden)'
        : [value].flat().join(', ').replace(URL_CREDENTIALS, '(hidden)'),
    ]),
  )
}

function getIntegrationType({
  type,
}: Integration): IntegrationType<string, z.ZodType<Integration> & z.ZodObject> {
  return INTEGRATION_TYPES.find((entry) => entry.type === type) as never
}
