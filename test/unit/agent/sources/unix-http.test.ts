import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, type RequestListener } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { readCommandOrSocket } from '../../../../src/agent/sources/unix-http.ts'
import { socketSource } from '../../../../src/tables/core/script.ts'

/** A server of this test in the place of Docker's, whose real answers are in test/fixtures/shown. */
async function daemon(answers?: RequestListener) {
  const folder = mkdtempSync(join(tmpdir(), 'socket-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const [socket, pidFile] = [join(folder, 'socket'), join(folder, 'pid')]
  if (answers) {
    const server = createServer(answers).listen(socket)
    onTestFinished(() => {
      server.closeAllConnections()
      server.close()
    })
    await once(server, 'listening')
  }
  return { name: 'docker', path: '/info', socket, pidFile }
}

const asked = (of: Awaited<ReturnType<typeof daemon>>, timeoutMs = 60_000) =>
  readCommandOrSocket(socketSource(of).argv, timeoutMs, new AbortController().signal)

it('gives what the daemon answers, also what it refuses', async () => {
  const docker = await daemon(({ url }, reply) => void reply.writeHead(503).end(`{"message":"no ${url}"}`))
  writeFileSync(docker.pidFile, '1')
  expect(await asked(docker)).toEqual({ kind: 'output', text: '{"message":"no /info"}' })
})

it('does not wake a daemon that is stopped', async () => {
  let calls = 0
  const docker = await daemon((_, reply) => void reply.end(String(calls++)))
  expect(await asked(docker)).toEqual({ kind: 'output', text: '' })
  expect(calls).toBe(0)
})

it('tells a daemon that has taken its socket with it from one that hangs', async () => {
  expect(await asked(await daemon())).toEqual({ kind: 'output', text: '' })
  const docker = await daemon(() => {})
  writeFileSync(docker.pidFile, '1')
  const sentence = `docker cannot be asked on ${docker.socket}: it did not answer in time`
  expect(await asked(docker, 50)).toEqual({ kind: 'failed', sentence })
})
