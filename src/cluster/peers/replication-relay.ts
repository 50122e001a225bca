import { once } from 'node:events'
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { FENCED_MASTER_ADDRESS } from '../redis/config.ts'

/** Joins two connections, and closes both when either ends. */
export function spliceSockets(a: Duplex, b: Duplex): void {
  const close = () => {
    a.destroy()
    b.destroy()
  }
  for (const socket of [a, b]) socket.on('error', close).once('close', close)
  if (a.destroyed || b.destroyed) close()
  else a.pipe(b).pipe(a)
}

/**
 * A loopback port that leads to the master's Redis through the master's cts-auth. A replica that cannot
 * connect to the master follows this port instead, until it has all of the data and takes over.
 */
export class ReplicationRelay {
  private readonly connect: (master: string) => Promise<Socket>
  private listener: { readonly server: Server; readonly master: string; readonly port: number } | undefined

  /** @param connect opens a connection to the Redis of this server, through its cts-auth */
  constructor(connect: (master: string) => Promise<Socket>) {
    this.connect = connect
  }

  /** @returns the port on FENCED_MASTER_ADDRESS.ip that leads to `master` */
  async open(master: string): Promise<number> {
    this.close()
    const server = createServer({ noDelay: true }, (client) => {
      client.on('error', () => client.destroy())
      this.connect(master).then(
        (upstream) => spliceSockets(client, upstream),
        () => client.destroy(),
      )
    }).unref()
    // Any local user can connect, and only Redis has a reason to.
    server.maxConnections = 2
    await once(server.listen(0, FENCED_MASTER_ADDRESS.ip), 'listening')
    this.listener = { server, master, port: (server.address() as AddressInfo).port }
    return this.listener.port
  }

  /** Returns the master that this loopback port leads to, if it is the relay's. */
  findMaster(port: number): string | undefined {
    return this.listener?.port === port ? this.listener.master : undefined
  }

  close(): void {
    this.listener?.server.close()
    this.listener = undefined
  }
}
