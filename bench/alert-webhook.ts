import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { json } from 'node:stream/consumers'
import type { Event } from '../src/protocol/alerts/notifications.ts'

/** Collects the notifications of alerts. `command` adds it as a channel. */
export async function startAlertWebhook(): Promise<{ received: Event[]; command: string[]; close(): void }> {
  const received: Event[] = []
  const webhook = createServer(async (request, response) => {
    const { events } = (await json(request)) as { events: Event[] }
    received.push(...events.filter(({ type }) => type === 'Alert'))
    response.end()
  })
  await once(webhook.listen(0, '127.0.0.1').unref(), 'listening')
  const url = `http://127.0.0.1:${(webhook.address() as AddressInfo).port}/`
  const command = `add channel webhook hook url ${url} secret the-secret-of-this-benchmark`
  return { received, command: command.split(' '), close: () => webhook.close() }
}
