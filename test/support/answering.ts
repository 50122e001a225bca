import { createServer, type Socket } from 'node:net'
import { onTestFinished } from 'vitest'

export type Value = string | number | readonly Value[]

/** Encodes a reply in RESP. */
export function sent(value: Value): string {
  if (typeof value === 'number') return `:${value}\r\n`
  if (typeof value === 'string') return `$${Buffer.byteLength(value)}\r\n${value}\r\n`
  return `*${value.length}\r\n${value.map(sent).join('')}`
}

/**
 * Starts a fake Redis or Sentinel until the test ends. It sends these replies in order and then repeats the
 * last one; without replies it never responds.
 * @returns its open connections
 */
export async function answering(
  address: string,
  port: number,
  ...answers: readonly string[]
): Promise<ReadonlySet<Socket>> {
  const open = new Set<Socket>()
  let asked = 0
  const server = createServer((socket) => {
    open.add(socket)
    socket.on('close', () => open.delete(socket))
    socket.on('error', () => {})
    socket.on('data', (data) => {
      // ioredis's HELLO does not consume a reply.
      const isGreeting = answers.length > 0 && String(data).includes('\r\nhello\r\n')
      const answer = isGreeting ? sent([]) : answers[Math.min(asked++, answers.length - 1)]
      if (answer !== undefined) socket.write(answer)
    })
  })
  await new Promise<void>((done) => server.listen(port, address, done))
  onTestFinished(async () => {
    for (const socket of open) socket.destroy()
    await new Promise((done) => server.close(done))
  })
  return open
}
