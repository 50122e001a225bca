import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import type { Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createServer } from 'node:tls'
import { onTestFinished } from 'vitest'
import { resolvePaths } from '../../src/base/platform/paths.ts'
import { loadOrCreateTlsIdentity } from '../../src/cluster/pki/identity.ts'
import { ensureRedisCertificate } from '../../src/cluster/pki/service-certificates.ts'

let keyPair: { key: Buffer; cert: Buffer } | undefined

/** Returns a key and certificate like those of a server's Redis. */
export function getFakeRedisKeyPair() {
  if (keyPair) return keyPair
  const root = mkdtempSync(join(tmpdir(), 'fake-redis-'))
  const paths = resolvePaths(root)
  ensureRedisCertificate(paths, loadOrCreateTlsIdentity(paths))
  keyPair = { key: readFileSync(paths.storeKey), cert: readFileSync(paths.storeCertificate) }
  rmSync(root, { recursive: true })
  return keyPair
}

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
  const server = createServer(getFakeRedisKeyPair(), (socket) => {
    open.add(socket)
    socket.on('close', () => open.delete(socket))
    socket.on('error', () => {})
    socket.on('data', (data) => {
      // ioredis's HELLO does not consume a reply.
      const isGreeting = replies.length > 0 && String(data).includes('\r\nhello\r\n')
      const reply = isGreeting ? encodeReply([]) : replies[Math.min(requestCount++, replies.length - 1)]
      if (reply !== undefined) socket.write(reply)
    })
  })
  await new Promise<void>((done) => server.listen(port, address, done))
  onTestFinished(async () => {
    for (const socket of open) socket.destroy()
    await new Promise((done) => server.close(done))
  })
  return open
}
