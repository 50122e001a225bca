import { createHmac, timingSafeEqual } from 'node:crypto'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'

export interface Received {
  readonly id: string
  readonly type: string
  readonly severity: string
  readonly hostname: string
  readonly message: string
  readonly subject: string
}

export const SECRET = 'a secret of this test'

/** A webhook receiver as a user would write it: it verifies the signature and records the events. */
export class WebhookReceiver {
  /** All received events in order, including duplicates. */
  readonly events: Received[] = []
  badSignatures = 0
  /** Returns the status of the next response; 200 accepts the events. */
  answer: () => number = () => 200
  onEvent: (event: Received) => void = () => {}
  url = ''
  private readonly server = createServer((request, reply) => {
    const chunks: Buffer[] = []
    request.on('data', (chunk: Buffer) => chunks.push(chunk))
    request.on('end', () => {
      const body = Buffer.concat(chunks)
      const stamp = String(request.headers['x-netq-timestamp'])
      const right = `sha256=${createHmac('sha256', SECRET).update(`${stamp}.`).update(body).digest('hex')}`
      const given = Buffer.from(String(request.headers['x-netq-signature']))
      if (given.length !== right.length || !timingSafeEqual(given, Buffer.from(right)))
        this.badSignatures += 1
      const status = this.answer()
      if (status === 200) {
        const { events } = JSON.parse(body.toString()) as { events: Received[] }
        this.events.push(...events)
        for (const event of events) this.onEvent(event)
      }
      reply.writeHead(status).end()
    })
  })

  async start(address = '127.0.0.1'): Promise<void> {
    await new Promise<void>((resolve) => this.server.listen(0, address, resolve))
    this.url = `http://${address}:${(this.server.address() as AddressInfo).port}/hook`
  }

  get repeats(): number {
    return this.events.length - new Set(this.events.map(({ id }) => id)).size
  }

  async stop(): Promise<void> {
    this.server.closeAllConnections()
    await new Promise((resolve) => this.server.close(resolve))
  }
}
