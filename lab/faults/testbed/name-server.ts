import { spawn } from 'node:child_process'
import type { RemoteInfo, Socket } from 'node:dgram'
import { on } from 'node:events'
import { endChild } from '../../util/child.ts'
import { LAB_DOMAIN, NAME_SERVER_ADDRESSES } from './resolver-files.ts'

/** Binds port 53 of each address in its arguments, and hands the sockets to its parent. */
const BIND_SCRIPT = `
for (const address of process.argv.slice(1)) {
  const socket = require('node:dgram').createSocket('udp4')
  socket.bind(53, address, () => process.send(address, socket))
}`

const HEADER_BYTES = 12
const TYPE_A = 1
/** A response, with recursion desired and available. */
const RESPONSE_FLAGS = 0x8180
const NAME_ERROR = 3
/** The name of the question, type A, class IN, a TTL of 0, and 127.0.0.1. */
const LOOPBACK_RECORD = Buffer.from([0xc0, HEADER_BYTES, 0, TYPE_A, 0, 1, 0, 0, 0, 0, 0, 4, 127, 0, 0, 1])

/** A name server that resolves each name directly under the lab's domain to 127.0.0.1. */
export class NameServer {
  /** While it is set, queries get no response. */
  isHanging = false
  ignoredQueries = 0
  private readonly socket: Socket

  constructor(socket: Socket) {
    this.socket = socket
    socket.on('message', (query, sender) => this.answer(query, sender))
  }

  stop(): void {
    this.socket.close()
  }

  private answer(query: Buffer, { port, address }: RemoteInfo): void {
    if (this.isHanging) this.ignoredQueries += 1
    else this.socket.send(buildResponse(query), port, address)
  }
}

/**
 * Starts the name servers of one host, in the order of resolv.conf.
 * @param inside command prefix that enters the host's network namespace
 */
export async function startNameServers(inside: readonly string[]): Promise<NameServer[]> {
  const [command = '', ...args] = [...inside, process.execPath, '-e', BIND_SCRIPT, ...NAME_SERVER_ADDRESSES]
  const child = spawn(command, args, { stdio: ['ignore', 'ignore', 'inherit', 'ipc'] })
  const sockets = new Map<string, Socket>()
  for await (const [address, socket] of on(child, 'message', { close: ['exit'] })) {
    sockets.set(address, socket)
    if (sockets.size === NAME_SERVER_ADDRESSES.length) break
  }
  await endChild(child)
  if (sockets.size < NAME_SERVER_ADDRESSES.length) throw new Error('cannot start the name servers of the lab')
  return NAME_SERVER_ADDRESSES.map((address) => new NameServer(sockets.get(address)!))
}

/** See RFC 1035, section 4.1. */
function buildResponse(query: Buffer): Buffer {
  const labels: string[] = []
  let offset = HEADER_BYTES
  for (let length = query[offset]; length; length = query[offset]) {
    labels.push(query.toString('ascii', offset + 1, offset + 1 + length))
    offset += 1 + length
  }
  const exists = labels.slice(1).join('.').toLowerCase() === LAB_DOMAIN
  const records = exists && query.readUInt16BE(offset + 1) === TYPE_A ? [LOOPBACK_RECORD] : []
  // The question ends with the empty label, its type and its class.
  const response = Buffer.concat([query.subarray(0, offset + 5), ...records])
  response.writeUInt16BE(RESPONSE_FLAGS | (exists ? 0 : NAME_ERROR), 2)
  response.writeUInt16BE(records.length, 6)
  response.fill(0, 8, HEADER_BYTES)
  return response
}
