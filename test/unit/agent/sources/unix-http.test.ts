import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, type RequestListener } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { readTableSource } from '../../../../src/agent/sources/read-source.ts'

/** A fake Docker daemon. Real responses are in test/fixtures/shown. */
async function startDaemon(handler?: RequestListener) {
  const directory = mkdtempSync(join(tmpdir(), 'socket-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const socket = join(directory, 'socket')
  const pidFile = join(directory, 'pid')
  if (handler) {
    const server = createServer(handler).listen(socket)
    onTestFinished(() => {
      server.closeAllConnections()
      server.close()
    })
    await once(server, 'listening')
  }
  return { name: 'docker', path: '/info', socket, pidFile }
}

const query = (endpoint: Awaited<ReturnType<typeof startDaemon>>, timeoutMs = 60_000) =>
  readTableSource({ kind: 'socket', triggers: [], ...endpoint }, timeoutMs, new AbortController().signal)

it('returns the response body, also for an error status', async () => {
  const docker = await startDaemon(
    ({ url }, response) => void response.writeHead(503).end(`{"message":"no ${url}"}`),
  )
  writeFileSync(docker.pidFile, '1')
  expect(await query(docker)).toEqual({ kind: 'output', text: '{"message":"no /info"}' })
})

it('does not socket-activate a stopped daemon', async () => {
  let calls = 0
  const docker = await startDaemon((_, response) => void response.end(String(calls++)))
  expect(await query(docker)).toEqual({ kind: 'output', text: '' })
  expect(calls).toBe(0)
})

it('distinguishes a stopped daemon without a socket from a hung one', async () => {
  expect(await query(await startDaemon())).toEqual({ kind: 'output', text: '' })
  const docker = await startDaemon(() => {})
  writeFileSync(docker.pidFile, '1')
  const message = `cannot query docker on ${docker.socket}: the request timed out`
  expect(await query(docker, 50)).toEqual({ kind: 'failed', message })
})
