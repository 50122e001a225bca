import { errorMessage } from '../../base/platform/log.ts'
import { formatEndpoint } from '../../base/text/net/endpoint.ts'
import { EndpointError } from '../client/connection.ts'
import type { DialedConnection, RedisDialer } from './dial.ts'

/** A client's connections to the servers' Redis and Sentinel: one per endpoint, opened on demand. */
export class ServerConnectionPool {
  private readonly dial: RedisDialer
  private readonly connections = new Map<string, Promise<DialedConnection>>()
  private isClosed = false

  constructor(dial: RedisDialer) {
    this.dial = dial
  }

  /** True if a connection to this endpoint is open or being opened. */
  has(host: string, port: number): boolean {
    return this.connections.has(formatEndpoint(host, port))
  }

  /** Sends a command. A failure closes the connection, and its message names the endpoint. */
  async send(host: string, port: number, name: string, ...args: string[]): Promise<unknown> {
    const key = formatEndpoint(host, port)
    if (this.isClosed) throw new Error(`${key} was not contacted: the search has ended`)
    const reused = this.connections.get(key)
    const connecting = reused ?? this.dial({ host, port })
    this.connections.set(key, connecting)
    try {
      const { redis } = await connecting
      if (reused && redis.status !== 'ready') {
        this.drop(key, connecting)
        return await this.send(host, port, name, ...args)
      }
      return await redis.call(name, ...args).catch((error: unknown) => {
        const reason = errorMessage(error)
        throw new Error(error instanceof EndpointError ? reason : `${key}: ${reason}`, { cause: error })
      })
    } catch (error) {
      this.drop(key, connecting)
      throw error
    }
  }

  /** Hands a connection over to the caller. Returns undefined if it has closed or is no longer trusted. */
  async take(host: string, port: number): Promise<DialedConnection | undefined> {
    const key = formatEndpoint(host, port)
    const connecting = this.connections.get(key)
    this.connections.delete(key)
    const connection = await connecting?.catch(() => undefined)
    if (connection?.redis.status === 'ready' && connection.isTrusted()) return connection
    connection?.redis.disconnect()
    return undefined
  }

  /** Takes a connection back for reuse, or closes it if it is busy. */
  release(host: string, port: number, connection: DialedConnection): void {
    const key = formatEndpoint(host, port)
    const { redis } = connection
    const isIdle = redis.status === 'ready' && redis.commandQueue.length === 0
    if (isIdle && !this.isClosed && !this.connections.has(key))
      this.connections.set(key, Promise.resolve(connection))
    else redis.disconnect()
  }

  /** Keeps only the connections to these endpoints (see formatEndpoint). */
  retain(endpoints: readonly string[]): void {
    for (const [key, connecting] of this.connections) if (!endpoints.includes(key)) this.drop(key, connecting)
  }

  /** Closes all connections, and opens no more. */
  close(): void {
    this.isClosed = true
    this.retain([])
  }

  private drop(key: string, connecting: Promise<DialedConnection>): void {
    if (this.connections.get(key) !== connecting) return
    this.connections.delete(key)
    connecting.then(
      ({ redis }) => redis.disconnect(),
      () => {},
    )
  }
}
