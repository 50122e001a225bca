import { mkdtempSync, rmSync } from 'node:fs'
import { createServer, type Server, type ServerResponse } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { callDaemon } from '../../../../src/http/client/rpc-client.ts'
import { clusterViewSchema } from '../../../../src/protocol/cluster/cluster-view-schema.ts'
import { createStatsPeers } from '../../../../src/stats/peer-client.ts'

let directory: string
let socket: string
let server: Server
let respond: (response: ServerResponse) => void
beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'ask-'))
  socket = join(directory, 's')
  server = createServer((request, response) => request.resume().on('end', () => respond(response)))
  await new Promise<void>((resolve) => server.listen(socket, resolve))
})
afterEach(async () => {
  server.closeAllConnections()
  await new Promise((resolve) => server.close(resolve))
  rmSync(directory, { recursive: true, force: true })
})

const respondWith = (value: unknown) => (response: ServerResponse) => response.end(JSON.stringify(value))
const view = {
  self: '10.0.0.5',
  formed: true,
  servers: [{ server: '10.0.0.5', role: 'master', status: 'ok' }],
  lastChange: { time: 1, to: '10.0.0.5', why: 'failover', gap: 258, exact: true, stopped: false },
}
const fetchView = () => callDaemon(socket, '/v1/view', {}, 5000, { schema: clusterViewSchema })

describe('callDaemon', () => {
  test('validates the response and strips unknown keys', async () => {
    respond = respondWith({ ...view, tomorrow: 1 })
    expect(await fetchView()).toEqual({
      ...view,
      servers: [{ ...view.servers[0], status: { code: 'ok', facts: {} } }],
    })
  })

  test('explains connection failures in plain text', async () => {
    respond = (response) => response.destroy()
    await expect(fetchView()).rejects.toThrow(`${socket} closed the connection`)
    await expect(callDaemon(`${socket}.gone`, '/v1/view')).rejects.toThrow(`${socket}.gone does not exist`)
  })

  test.each([
    ['null', null],
    ['a list', []],
    ['no servers', { ...view, servers: undefined }],
    ['a server without a status', { ...view, servers: [{ server: '10.0.0.5', role: 'master' }] }],
    ['a thousand servers', { ...view, servers: Array(1000).fill(view.servers[0]) }],
    ['an invalid change time', { ...view, lastChange: { ...view.lastChange, time: 'now' } }],
  ])('rejects %s', async (_, value) => {
    respond = respondWith(value)
    await expect(fetchView()).rejects.toThrow(`${socket} sent an unexpected response to /v1/view`)
  })

  test('enforces the size limit, also on an endless response', async () => {
    respond = (response) => {
      const more = () => response.write('x'.repeat(100_000), more)
      more()
    }
    const limited = callDaemon(socket, '/v1/view', {}, 60_000, { maxBytes: 1_000_000 })
    await expect(limited).rejects.toThrow(`${socket} sent a response larger than 1.0 MB`)
    await expect(callDaemon(socket, '/v1/view', {}, 60_000)).rejects.toThrow(
      `${socket} sent a response larger than 16.0 MB`,
    )
  })

  test('rejects invalid statistics responses', async () => {
    const peers = createStatsPeers(socket)
    const range = { from: 0, to: 60_000 }
    respond = respondWith({ servers: ['10.0.0.6'] })
    expect(await peers.list()).toEqual(['10.0.0.6'])
    await expect(peers.fetchPoints('10.0.0.6', range)).rejects.toThrow('unexpected response to /v1/stats/ask')
    await expect(peers.fetchInventory('10.0.0.6', range)).rejects.toThrow('unexpected response')
    respond = respondWith({ counts: [[1, 2]], upTo: 3 })
    expect(await peers.fetchInventory('10.0.0.6', range)).toEqual({ counts: [[1, 2]], upTo: 3 })
  })
})
