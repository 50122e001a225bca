import { once } from 'node:events'
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net'

/** Any local user can connect, and must not use up the descriptors with which the nodes are read. */
const MAX_CONNECTIONS = 256

/** Passes TCP connections between two network namespaces. */
export class TcpRelay {
  private readonly server: Server
  private readonly sockets = new Set<Socket>()

  /** @param connect opens the other half of a connection, or returns undefined to refuse it */
  constructor(connect: () => Socket | undefined) {
    this.server = createServer({ noDelay: true }, (client) => {
      const target = tryToConnect(connect)
      if (!target) return void client.destroy()
      this.forward(client, target.setNoDelay())
      this.forward(target, client)
    })
    this.server.maxConnections = MAX_CONNECTIONS
  }

  /** Resolves to the port. With 0, the kernel chooses a free one. */
  async listen(host: string, port: number): Promise<number> {
    await once(this.server.listen({ host, port }), 'listening')
    return (this.server.address() as AddressInfo).port
  }

  close(): void {
    this.server.close()
    for (const socket of this.sockets) socket.destroy()
  }

  private forward(from: Socket, to: Socket): void {
    this.sockets.add(from)
    from.on('error', () => to.destroy())
    from.on('close', () => this.sockets.delete(from))
    from.pipe(to)
  }
}

/** The client sees a failure, such as a lack of descriptors, as a closed connection. */
function tryToConnect(connect: () => Socket | undefined): Socket | undefined {
  try {
    return connect()
  } catch {
    return undefined
  }
}
