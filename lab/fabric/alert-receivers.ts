import { once } from 'node:events'
import { createServer, type IncomingMessage } from 'node:http'
import type { AddressInfo, Server } from 'node:net'
import { json } from 'node:stream/consumers'
import { expectSuccess } from '../cluster/form.ts'
import type { LabNetwork } from '../cluster/netns.ts'
import { Alertmanager, type AlertmanagerNotification } from '../util/alertmanager.ts'
import type { NetqRunner } from './compare.ts'
import { publishInLab } from './port-forward.ts'

export const RECEIVER_NAMES = ['webhook', 'alertmanager'] as const
const WEBHOOK_SECRET = 'the secret of this lab'

/** What a person on call would get. */
export interface ReceivedNotification {
  readonly receiver: (typeof RECEIVER_NAMES)[number]
  /** The same in a repeated delivery. */
  readonly id: string
  /** The same in a failure and its resolution. */
  readonly incident: string
  /** The event type, such as `Alert`. */
  readonly type: string
  readonly isResolution: boolean
  readonly text: string
  /** Set in Alertmanager's notifications: the lines of the page below its title. */
  readonly description?: string | undefined
  /** Set in the webhook's notifications of an alert. */
  readonly alert?: WebhookAlert | undefined
  /** The time of arrival, by `performance.now()`. */
  readonly receivedAt: number
}

interface WebhookAlert {
  readonly id: string
  readonly cause?: string
}

interface WebhookBody {
  readonly events: readonly (Record<'id' | 'subject' | 'type' | 'severity' | 'message', string> & {
    readonly recovers: boolean
    readonly alert?: WebhookAlert
  })[]
}

/** A webhook, and Debian's Alertmanager with a webhook behind it, for the servers of a lab network. */
export class AlertReceivers {
  /** In order of arrival, with duplicates. */
  readonly notifications: ReceivedNotification[] = []
  private readonly server = createServer((request, response) => {
    this.record(request).then(
      () => response.end(),
      () => response.writeHead(400).end(),
    )
  })
  private readonly listeners: Server[] = []
  private alertmanager: Alertmanager | undefined

  /**
   * Starts both receivers, and adds them as integrations.
   * @param address the host of the lab network on which they appear
   */
  async start(network: LabNetwork, address: string, netq: NetqRunner): Promise<void> {
    await once(this.server.listen(0, '127.0.0.1'), 'listening')
    const { port } = this.server.address() as AddressInfo
    this.alertmanager = await Alertmanager.start({ webhookUrl: `http://127.0.0.1:${port}/alertmanager` })
    const publish = async (localPort: number) => {
      const listener = await publishInLab(network.inside(address), address, localPort)
      this.listeners.push(listener)
      return `http://${address}:${(listener.address() as AddressInfo).port}`
    }
    const add = (...words: string[]) => expectSuccess(netq('add', 'channel', ...words))
    await add('webhook', 'hook', 'url', `${await publish(port)}/webhook`, 'secret', WEBHOOK_SECRET)
    await add('alertmanager', 'am', 'url', await publish(this.alertmanager.port))
  }

  async stop(): Promise<void> {
    await this.alertmanager?.stop()
    for (const listener of [this.server, ...this.listeners]) listener.close()
    this.server.closeAllConnections()
  }

  private async record(request: IncomingMessage): Promise<void> {
    const body = await json(request)
    const parsed =
      request.url === '/webhook'
        ? parseWebhookBody(body as WebhookBody)
        : parseAlertmanagerBody(body as AlertmanagerNotification)
    this.notifications.push(...parsed.map((item) => ({ ...item, receivedAt: performance.now() })))
  }
}

type ParsedNotification = Omit<ReceivedNotification, 'receivedAt'>

const parseWebhookBody = ({ events }: WebhookBody): ParsedNotification[] =>
  events.map(({ id, subject, type, recovers, severity, message, alert }) => ({
    receiver: 'webhook',
    id,
    incident: subject,
    type,
    isResolution: recovers,
    text: `${severity} ${message}`,
    alert,
  }))

const parseAlertmanagerBody = ({ status, alerts }: AlertmanagerNotification): ParsedNotification[] =>
  alerts.map(({ labels, annotations }) => ({
    receiver: 'alertmanager',
    id: `${status} ${JSON.stringify(labels)}`,
    incident: labels.alert_id ?? labels.subject!,
    type: labels.type ?? 'Alert',
    isResolution: status === 'resolved',
    text: `${labels.severity} ${annotations.summary}`,
    description: annotations.description,
  }))
