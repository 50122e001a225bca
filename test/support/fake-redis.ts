import type { Socket } from 'node:net'
import { createServer } from 'node:tls'
import { onTestFinished } from 'vitest'
import { getRedisKeyPair } from './redis-tls.ts'

const LOGIN = /^\*3\r\n\$4\r\nAUTH\r\n(?:.*\r\n){4}/i

export type RespValue = string | number | readonly RespValue[]

/** Encodes a reply in RESP. */
export function encodeReply(value: RespValue): string {
  if (typeof value === 'number') return `:${value}\r\n`
  if (typeof value === 'string') return `$${Buffer.byteLength(value)}\r\n${value}\r\n`
  return `*${value.length}\r\n${value.map(encodeReply).join('')}`
}

/**
 * Starts a fake Redis or Sentinel until the test ends. It sends these replies in order and then repeats the
 * last one; without replies it never responds.
 * @returns its open connections
 */
export async function startFakeRedis(
  address: string,
  port: number,
  ...replies: readonly string[]
): Promise<ReadonlySet<Socket>> {
  const open = new Set<Socket>()
  let requestCount = 0
  const server = createServer(getRedisKeyPair(), (socket) => {
    open.add(socket)
    socket.on('close', () => open.delete(socket))
    socket.on('error', () => {})
    socket.on('data', (data) => {
      if (replies.length === 0) return
      // Neither ioredis's HELLO nor an agent's login consumes a reply.
      if (String(data).includes('\r\nhello\r\n')) return void socket.write(encodeReply([]))
      const request = String(data).replace(LOGIN, '')
      if (request.length < String(data).length) socket.write('+OK\r\n')
      if (request !== '') socket.write(replies[Math.min(requestCount++, replies.length - 1)]!)
    })
  })
  await new Promise<void>((done) => server.listen(port, address, done))
  onTestFinished(async () => {
    for (const socket of open) socket.destroy()
    await new Promise((done) => server.close(done))
  })
  return open
}
