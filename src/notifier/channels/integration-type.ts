import type { Logger } from '../../base/platform/log.ts'
import type { ProxyEnvironment } from '../../http/client/proxy.ts'
import type { Integration, IntegrationOfType } from '../../settings/notifier/channel-types.ts'
import type { Channel } from '../channel.ts'

export interface ChannelContext {
  /** The hostname of this telemetry server. */
  readonly server: string
  readonly log: Logger
  /** The path of the notifier's log file. */
  readonly logFile: string
  /** The timeout of one request to the receiver. */
  readonly timeoutMs: number
  /** The proxy variables, if not those of this process. */
  readonly proxyEnvironment?: ProxyEnvironment | undefined
}

/** Declares how notifications are sent to one type of integration. */
export interface IntegrationType<Type extends Integration['type']> {
  /**
   * Set if the receiver keeps incidents open until they are resolved. It then gets every recovery event
   * regardless of its minimum severity, because recoveries are INFO.
   */
  readonly tracksIncidents?: true
  createChannel(integration: IntegrationOfType<Type>, context: ChannelContext): Channel
}
