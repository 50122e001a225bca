/**
 * Runs on a server, and sends a steady TCP load to the addresses in its arguments. SIGHUP replaces all its
 * connections. The first argument is the number of further connections per peer that are read slowly.
 */
import { connect, createServer, type Socket } from 'node:net'
import { FAST_PORT, SLOW_PORT } from './load-ports.ts'

const CONNECTIONS_PER_PEER = 8
/** Four full segments, so that most losses are repaired without a timeout. */
const BURST = Buffer.alloc(4 * 1448)
const BURST_INTERVAL_MS = 200
/** The connections take turns in this many groups, which spreads the bursts with few wakeups. */
const GROUP_COUNT = 4
/** About a quarter of what a connection offers. */
const SLOW_BYTES_PER_MS = 8

/** A connection that is opened again when it has ended. */
class Sender {
  private readonly host: string
  private readonly port: number
  private socket: Socket | undefined

  constructor(host: string, port: number) {
    this.host = host
    this.port = port
  }

  sendBurst(): void {
    if (!this.socket || this.socket.destroyed)
      this.socket = connect({ host: this.host, port: this.port, noDelay: true }).on('error', () => {})
    if (this.socket.writableLength === 0) this.socket.write(BURST)
  }

  /** A reset also discards what the kernel would still retransmit. */
  disconnect(): void {
    if (this.socket?.connecting) this.socket.destroy()
    else if (this.socket?.destroyed === false) this.socket.resetAndDestroy()
  }
}

function readSlowly(socket: Socket): void {
  socket.on('error', () => {})
  socket.on('data', ({ length }) => {
    socket.pause()
    setTimeout(() => socket.resume(), length / SLOW_BYTES_PER_MS)
  })
}

const [slowCount, ...peers] = process.argv.slice(2)
const createSenders = (count: number, port: number): Sender[] =>
  peers.flatMap((peer) => Array.from({ length: count }, () => new Sender(peer, port)))
const senders = [
  ...createSenders(CONNECTIONS_PER_PEER, FAST_PORT),
  ...createSenders(Number(slowCount), SLOW_PORT),
]

createServer((socket) => socket.on('error', () => {}).resume()).listen(FAST_PORT)
createServer(readSlowly).listen(SLOW_PORT)
process.on('SIGHUP', () => {
  for (const sender of senders) sender.disconnect()
})
let group = 0
setInterval(() => {
  group = (group + 1) % GROUP_COUNT
  for (let i = group; i < senders.length; i += GROUP_COUNT) senders[i]!.sendBurst()
}, BURST_INTERVAL_MS / GROUP_COUNT)
