import { mkdtempSync, rmSync } from 'node:fs'
import { createServer, type Server, type ServerResponse } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { clusterViewSchema } from '../../../../src/model/cluster/view.ts'
import { callDaemon } from '../../../../src/platform/net/rpc-client.ts'
import { createStatsPeers } from '../../../../src/stats/peer-client.ts'

let folder: string
let socket: string
let server: Server
let respond: (response: ServerResponse) => void
beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'ask-'))
  socket = join(folder, 's')
  server = createServer((call, response) => call.resume().on('end', () => respond(response)))
  await new Promise<void>((resolve) => server.listen(socket, resolve))
})
afterEach(async () => {
  server.closeAllConnections()
  await new Promise((resolve) => server.close(resolve))
  rmSync(folder, { recursive: true, force: true })
})

const answers = (value: unknown) => (response: ServerResponse) => response.end(JSON.stringify(value))
const view = {
  self: '10.0.0.5',
  formed: true,
  servers: [{ server: '10.0.0.5', role: 'master', status: 'ok' }],
  lastChange: { time: 1, to: '10.0.0.5', why: 'failover', gap: 258, exact: true, stopped: false },
}
const asked = () => callDaemon(socket, '/v1/view', {}, 5000, { schema: clusterViewSchema })

describe('an answer of another daemon of this machine', () => {
  test('is what it must be, and what is not known of it is left out', async () => {
    respond = answers({ ...view, tomorrow: 1 })
    expect(await asked()).toEqual({
      ...view,
      servers: [{ ...view.servers[0], status: { code: 'ok', facts: {} } }],
    })
  })

  test('that does not come says why in words', async () => {
    respond = (response) => response.destroy()
    await expect(asked()).rejects.toThrow(`${socket} hung up`)
    await expect(callDaemon(`${socket}.gone`, '/v1/view')).rejects.toThrow(`${socket}.gone is not there`)
  })

  test.each([
    ['null', null],
    ['a list', []],
    ['no servers', { ...view, servers: undefined }],
    ['a server without a status', { ...view, servers: [{ server: '10.0.0.5', role: 'master' }] }],
    ['a thousand servers', { ...view, servers: Array(1000).fill(view.servers[0]) }],
    ['a change at no time', { ...view, lastChange: { ...view.lastChange, time: 'now' } }],
  ])('%s is refused', async (_, value) => {
    respond = answers(value)
    await expect(asked()).rejects.toThrow(`${socket} answered something else than what /v1/view is`)
  })

  test('has a size, and is cut off there, also where it never ends', async () => {
    respond = (response) => {
      const more = () => response.write('x'.repeat(100_000), more)
      more()
    }
    const limited = callDaemon(socket, '/v1/view', {}, 60_000, { maxBytes: 1_000_000 })
    await expect(limited).rejects.toThrow(`${socket} answered more than 1.0 MB`)
    await expect(callDaemon(socket, '/v1/view', {}, 60_000)).rejects.toThrow(
      `${socket} answered more than 16.0 MB`,
    )
  })

  test('of statistics is refused where it is none', async () => {
    const others = createStatsPeers(socket)
    const range = { from: 0, to: 60_000 }
    respond = answers({ servers: ['10.0.0.6'] })
    expect(await others.list()).toEqual(['10.0.0.6'])
    await expect(others.fetchPoints('10.0.0.6', range)).rejects.toThrow(
      'something else than what /v1/stats/ask is',
    )
    await expect(others.fetchInventory('10.0.0.6', range)).rejects.toThrow('something else')
    respond = answers({ counts: [[1, 2]], upTo: 3 })
    expect(await others.fetchInventory('10.0.0.6', range)).toEqual({ counts: [[1, 2]], upTo: 3 })
  })
})
