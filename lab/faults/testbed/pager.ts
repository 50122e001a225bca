import { once } from 'node:events'
import { createServer, type Server as HttpServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo, Server } from 'node:net'
import { json } from 'node:stream/consumers'
import type { LabCluster } from '../../cluster/cluster.ts'
import { expectSuccess } from '../../cluster/form.ts'
import type { LabNetwork } from '../../cluster/netns.ts'
import { publishInLab } from '../../fabric/port-forward.ts'
import { monotonicMs } from '../../verify/agent-journal.ts'
import { CANARY_HOST } from './canary.ts'

/** Below the range of ephemeral ports, and not one of netq's. */
const WEBHOOK_PORT = 8099
const WRITES_SUBJECT = 'Cluster cluster writes'

/** How the receiver, or a firewall before it, shuts a server out. */
export const PAGER_BLOCKS = ['reset', 'status 403', 'black hole'] as const
type PagerBlock = (typeof PAGER_BLOCKS)[number]

/** A notification that writes have stopped or resumed. */
export interface Page {
  /** The monotonic time of its arrival. */
  readonly time: number
  readonly recovers: boolean
  readonly text: string
}

interface WebhookBody {
  readonly events: readonly {
    readonly id: string
    readonly subject: string
    readonly message: string
    readonly recovers: boolean
  }[]
}

/** A webhook receiver. It appears on each server's loopback, so that no network fault excuses a notifier. */
export class Pager {
  /** In order of arrival. */
  readonly pages: Page[] = []
  /** The first arrival of each page for a port of the canary, by the ID of its event. */
  readonly canaryPages = new Map<string, number>()
  /** One for each netq server, so that a request shows who sent it. */
  private readonly servers: HttpServer[] = []
  private readonly blocks = new Set<{ readonly address: string; readonly block: PagerBlock }>()
  private readonly listeners: Server[] = []

  /** Starts the receiver, and adds it as a notification channel. */
  async start(cluster: LabCluster, network: LabNetwork): Promise<void> {
    for (const address of cluster.addresses) {
      const server = createServer((request, response) => this.answer(address, request, response))
      this.servers.push(server)
      await once(server.listen(0, '127.0.0.1'), 'listening')
      const { port } = server.address() as AddressInfo
      this.listeners.push(await publishInLab(network.inside(address), '127.0.0.1', port, WEBHOOK_PORT))
    }
    const channel = ['pager', 'url', `http://127.0.0.1:${WEBHOOK_PORT}/`, 'secret', 'the secret of this lab']
    await expectSuccess(cluster.netq('ts01', 'add', 'channel', 'webhook', ...channel))
  }

  stop(): void {
    for (const listener of [...this.servers, ...this.listeners]) listener.close()
    for (const server of this.servers) server.closeAllConnections()
  }

  /** Shuts a server out. @returns a function that admits it again */
  block(address: string, block: PagerBlock): () => void {
    const entry = { address, block }
    this.blocks.add(entry)
    return () => void this.blocks.delete(entry)
  }

  admits(address: string): boolean {
    return this.findBlock(address) === undefined
  }

  private findBlock(address: string): PagerBlock | undefined {
    return this.blocks.values().find((entry) => entry.address === address)?.block
  }

  private answer(address: string, request: IncomingMessage, response: ServerResponse): void {
    const block = this.findBlock(address)
    if (block === 'reset') request.socket.destroy()
    if (block === 'status 403') response.writeHead(403).end()
    if (block !== undefined) return
    this.record(request).then(
      () => response.writeHead(204).end(),
      () => response.writeHead(500).end(),
    )
  }

  private async record(request: IncomingMessage): Promise<void> {
    const { events } = (await json(request)) as WebhookBody
    for (const { id, subject, message, recovers } of events)
      if (
        subject.startsWith('Alert ') &&
        message.includes(`${CANARY_HOST} swp`) &&
        !recovers &&
        !this.canaryPages.has(id)
      )
        this.canaryPages.set(id, monotonicMs())
    for (const { subject, message, recovers } of events)
      if (subject === WRITES_SUBJECT) this.pages.push({ time: monotonicMs(), recovers, text: message })
  }
}
