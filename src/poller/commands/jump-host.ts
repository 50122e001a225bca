import { Duplex } from 'node:stream'
import type { Client, ClientChannel } from 'ssh2'
import { DeviceUnreachableError } from '../../collect/driver.ts'
import type { UserLogin } from '../../settings/devices/credential.ts'
import { dialSsh } from './ssh-dialer.ts'
import type { TransportOptions } from './transport.ts'

/** Longer than the pause between the attempts to reach a silent device. */
const IDLE_MS = 60_000
/** The devices that ask meanwhile get the same failure, so that they do not each try a login. */
const FAILURE_HOLD_MS = 4000

/** One SSH connection to a jump host, with a forwarded channel for each device behind it. */
export class JumpHost {
  private readonly options: TransportOptions
  private readonly login: UserLogin
  private readonly idleMs: number
  private connection: { readonly client: Promise<Client>; readonly closed: AbortController } | undefined
  private channels = 0
  private idleTimer: NodeJS.Timeout | undefined

  /** @param isShared whether other devices may want the connection after the last one has closed */
  constructor(options: TransportOptions, login: UserLogin, isShared: boolean) {
    this.options = options
    this.login = login
    this.idleMs = isShared ? IDLE_MS : 0
  }

  async openTunnel(address: string, port: number): Promise<Duplex> {
    clearTimeout(this.idleTimer)
    this.channels++
    try {
      const socket = toSocket(await this.forward(await this.connect(), address, port))
      return socket.once('close', () => this.release())
    } catch (error) {
      this.release()
      throw error
    }
  }

  private release(): void {
    if (--this.channels === 0)
      this.idleTimer = setTimeout(() => this.connection?.closed.abort(), this.idleMs).unref()
  }

  private connect(): Promise<Client> {
    if (this.connection && !this.connection.closed.signal.aborted) return this.connection.client
    const closed = new AbortController()
    const close = () => closed.abort()
    const client = dialSsh(this.options, this.login, closed.signal).then(
      (dialed) => dialed.client.on('error', close).on('close', close),
      (error: Error) => {
        setTimeout(close, FAILURE_HOLD_MS).unref()
        error.message = `jump host ${this.options.address}: ${error.message}`
        throw error
      },
    )
    this.connection = { client, closed }
    return client
  }

  private forward(client: Client, address: string, port: number): Promise<ClientChannel> {
    const { promise, resolve, reject } = Promise.withResolvers<ClientChannel>()
    let hasFailed = false
    const fail = () => {
      hasFailed = true
      reject(
        new DeviceUnreachableError(
          `the jump host ${this.options.address} cannot connect to port ${port} of the device; check the device, and that the jump host allows forwarding`,
        ),
      )
    }
    const timer = setTimeout(fail, this.options.limits.silenceMs)
    try {
      client.forwardOut('127.0.0.1', 0, address, port, (error, channel) => {
        if (error) fail()
        else if (hasFailed)
          channel
            .on('error', () => {})
            .resume()
            .close()
        else resolve(channel)
      })
    } catch {
      // The connection has just ended.
      fail()
    }
    return promise.finally(() => clearTimeout(timer))
  }
}

/** Destroying a channel waits for its peer. A socket closes at once, also if the jump host is silent. */
function toSocket(channel: ClientChannel): Duplex {
  const socket = new Duplex({
    allowHalfOpen: false,
    read: () => channel.resume(),
    write: (chunk: Buffer, _encoding, done) => channel.write(chunk, done),
    destroy(error, done) {
      channel.removeAllListeners('data').resume().close()
      done(error)
    },
  })
  channel.on('data', (chunk: Buffer) => socket.push(chunk) || channel.pause())
  channel.on('end', () => socket.push(null)).on('error', (error: Error) => socket.destroy(error))
  return socket
}
