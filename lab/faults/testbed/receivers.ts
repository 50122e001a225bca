import { once } from 'node:events'
import { createServer, type Server as HttpServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo, Server } from 'node:net'
import type { LabCluster } from '../../cluster/cluster.ts'
import { expectSuccess } from '../../cluster/form.ts'
import type { LabNetwork } from '../../cluster/netns.ts'
import { publishInLab } from '../../fabric/port-forward.ts'
import { Receiver } from './receiver.ts'
import { HOSTS_FILE_NAME, LAB_DOMAIN } from './resolver-files.ts'
import { STORM_HOST } from './switch-source.ts'

/** Below the range of ephemeral ports, and not one of netq's. */
const WEBHOOK_PORT = 8099

/** How the receivers, or a firewall before them, shut a server out. */
export const RECEIVER_BLOCKS = ['reset', 'status 403', 'black hole'] as const
type ReceiverBlock = (typeof RECEIVER_BLOCKS)[number]

/** The webhook receivers. They appear on each server's loopback, so no network fault excuses a notifier. */
export class Receivers {
  /** It needs no name server, and is never slow or refuses every server. The deadlines apply to it. */
  readonly pager = new Receiver('pager')
  /** It also gets the link events of the node that has the storms. */
  readonly tickets = new Receiver('tickets')
  /** These need a name server. Three lookups are more than Node's thread pool runs at once. */
  readonly others = [this.tickets, new Receiver('chat'), new Receiver('mail')]
  readonly all = [this.pager, ...this.others]
  /** One for each netq server, so that a request shows who sent it. */
  private readonly servers: HttpServer[] = []
  private readonly blocks = new Set<{ readonly address: string; readonly block: ReceiverBlock }>()
  private readonly listeners: Server[] = []

  /** Starts the receivers, and adds each as a channel. */
  async start(cluster: LabCluster, network: LabNetwork): Promise<void> {
    for (const address of cluster.addresses) {
      const server = createServer((request, response) => this.answer(address, request, response))
      this.servers.push(server)
      await once(server.listen(0, '127.0.0.1'), 'listening')
      const { port } = server.address() as AddressInfo
      this.listeners.push(await publishInLab(network.inside(address), '127.0.0.1', port, WEBHOOK_PORT))
    }
    const add = (...words: string[]) => expectSuccess(cluster.netq('ts01', 'add', ...words))
    for (const receiver of this.all) {
      const url = `http://${this.getHostname(receiver)}:${WEBHOOK_PORT}/${receiver.name}`
      await add('channel', 'webhook', receiver.name, 'url', url, 'secret', 'the secret of this lab')
    }
    await add('filter', 'links', 'rule', 'type', 'Link', 'output', this.tickets.name)
    await add('filter', 'links', 'rule', 'hostname', STORM_HOST)
  }

  stop(): void {
    for (const listener of [...this.servers, ...this.listeners]) listener.close()
    for (const server of this.servers) server.closeAllConnections()
  }

  /** Shuts a server out. @returns a function that admits it again */
  block(address: string, block: ReceiverBlock): () => void {
    const entry = { address, block }
    this.blocks.add(entry)
    return () => void this.blocks.delete(entry)
  }

  admits(address: string): boolean {
    return this.findBlock(address) === undefined
  }

  private getHostname(receiver: Receiver): string {
    if (receiver === this.pager) return HOSTS_FILE_NAME
    // The short name resolves only with the search domain.
    return receiver === this.tickets ? receiver.name : `${receiver.name}.${LAB_DOMAIN}`
  }

  private findBlock(address: string): ReceiverBlock | undefined {
    return this.blocks.values().find((entry) => entry.address === address)?.block
  }

  private answer(address: string, request: IncomingMessage, response: ServerResponse): void {
    const block = this.findBlock(address)
    // A connection that stays open would spare the next request its lookup.
    response.setHeader('connection', 'close')
    if (block === 'reset') request.socket.destroy()
    if (block === 'status 403') response.writeHead(403).end()
    if (block !== undefined) return
    const receiver = this.all.find(({ name }) => request.url === `/${name}`)!
    receiver.answer(request, response).catch(() => response.writeHead(500).end())
  }
}
