import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { PeerWriteProbe } from '../../../src/notifier/peer-writes.ts'

const [SELF, ...PEERS] = ['127.0.0.1', '127.0.0.2', '127.0.0.3']

/** Starts a fake health server per peer, which passes one probe or hangs. @returns their port */
async function startFakePeers(passing: readonly string[]): Promise<number> {
  let port = 0
  for (const [i, path] of passing.entries()) {
    const server = createServer(({ url }, response) => {
      if (path !== 'hangs') response.writeHead(url === path ? 200 : 503).end()
    })
    await once(server.listen(port, PEERS[i]), 'listening')
    onTestFinished(() => void server.close())
    port = (server.address() as AddressInfo).port
  }
  return port
}

test.each([
  ['a writable master and its replica', true, ['/replica', '/primary'], true],
  ['a master that refuses writes', true, ['/replica', 'none'], false],
  ['reinstalled servers', true, ['/primary', '/primary'], false],
  ['a server that hangs', true, ['hangs', '/primary'], false],
  ['a server that is down', true, ['none'], false],
  ['servers that it has not joined', false, ['/replica', '/primary'], false],
])('a restarted notifier asks %s', async (_, formed, passing, isConfirmed) => {
  const directory = mkdtempSync(join(tmpdir(), 'peers-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const port = await startFakePeers(passing)
  const createProbe = () => new PeerWriteProbe(join(directory, 'peers.json'), console as never, port)
  const previous = createProbe()
  const status = { code: 'ok', facts: {} } as const
  const servers = [SELF, ...PEERS].map((server) => ({ server, role: 'replica', status }))
  previous.updatePeers({ self: SELF, formed, servers })
  await previous.written
  expect(await createProbe().confirmWrites()).toBe(isConfirmed)
})
