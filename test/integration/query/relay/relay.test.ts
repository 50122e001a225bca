import { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:https'
import { createServer as createTcpServer, type Server, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { PassThrough, type Readable } from 'node:stream'
import { text as textOf } from 'node:stream/consumers'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest'
import { KnownServers } from '../../../../src/http/known-servers.ts'
import { type HttpReply, toProblemReply } from '../../../../src/http/reply.ts'
import { ResponseBudget } from '../../../../src/http/response-budget.ts'
import { createProblem } from '../../../../src/model/messages/problem.ts'
import { SHOW_PORT, type ShowRequest } from '../../../../src/model/protocol/local-api.ts'
import type { Log } from '../../../../src/platform/log.ts'
import { resolvePaths } from '../../../../src/platform/paths.ts'
import { QueryRelay, readUpstreamServers } from '../../../../src/query/relay/relay.ts'
import { createQueryRpcListener } from '../../../../src/query/service/rpc-handler.ts'
import { loadIdentity, type ServerIdentity } from '../../../../src/server/pki/identity.ts'
import { ensureHttpsCertificate } from '../../../../src/server/pki/service-certificates.ts'
import { freshAddresses } from '../../../support/addresses.ts'

const question: ShowRequest = { question: 'interfaces', hostname: 'leaf*', args: { json: true, state: 'up' } }

let folder: string
let one: ServerIdentity
let other: ServerIdentity
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 're-'))
  one = loadIdentity(resolvePaths(join(folder, 'one')))
  other = loadIdentity(resolvePaths(join(folder, 'other')))
})
afterAll(() => rmSync(folder, { recursive: true, force: true }))

let servers: [string, string, string]
let file: string
let logged: string[]
let log: Log
const closers: (() => Promise<unknown>)[] = []
beforeEach(() => {
  servers = freshAddresses()
  file = join(folder, 'known_servers')
  logged = []
  const keep = (sentence: string) => logged.push(sentence)
  log = { debug: () => {}, info: keep, warning: keep, error: keep }
})
afterEach(async () => {
  for (const close of closers.splice(0)) await close()
  rmSync(file, { force: true })
})

const relayTo = (...addresses: string[]) => new QueryRelay(() => addresses, new KnownServers(file, log), log)

async function listen(server: Server, address: string): Promise<() => Promise<void>> {
  const open = new Set<Socket>()
  server.on('connection', (socket: Socket) => {
    open.add(socket)
    socket.on('error', () => {})
  })
  server.listen({ host: address, port: SHOW_PORT })
  await once(server, 'listening')
  const close = async () => {
    for (const socket of open) socket.destroy()
    server.close()
    await once(server, 'close')
  }
  closers.push(() => (server.listening ? close() : Promise.resolve()))
  return close
}

/** The netqd of a server; keeps what it was asked. */
async function netqd(
  address: string,
  answer: (request: ShowRequest) => Promise<HttpReply>,
  { key, certificate }: ServerIdentity = one,
): Promise<{ asked: ShowRequest[]; close: () => Promise<void> }> {
  const asked: ShowRequest[] = []
  const show = (request: ShowRequest) => {
    asked.push(request)
    return answer(request)
  }
  const listener = createQueryRpcListener({ show, log, responseBudget: new ResponseBudget() })
  const close = await listen(createServer({ key, cert: certificate }, listener), address)
  return { asked, close }
}

const says = (text: string) => async (): Promise<HttpReply> => ({
  status: 200,
  type: 'application/json',
  body: text,
})

/** An answer as the operator sees it. */
async function shown(
  reply: HttpReply,
): Promise<{ status: number; type: string; text: string; note: string | undefined }> {
  const { status, type, body, warningText } = reply
  return { status, type, text: typeof body === 'string' ? body : await textOf(body), note: warningText }
}

describe('a server whose netqd has a key of its own', () => {
  /**
   * What netqd shows on the server with this identity; with `issuer`, it claims that another has signed it.
   */
  function doorOf(name: string, identity: ServerIdentity, issuer = identity): ServerIdentity {
    const paths = resolvePaths(join(folder, name))
    const fingerprint = ensureHttpsCertificate(paths, identity)!
    const pem = readFileSync(paths.httpsCertificate, 'utf8').replace(identity.certificate, issuer.certificate)
    return { key: pem, certificate: pem, fingerprint }
  }

  it.each([
    ['nothing', () => ''],
    ['the server', () => one.fingerprint],
    ['that key, as a node of f0105f5 does', () => doorOf('one', one).fingerprint],
  ])('is known by its identity to a node that knew %s', async (_, pinned) => {
    writeFileSync(file, pinned() && `${servers[0]} ${pinned()}\n`)
    await netqd(servers[0], says('yes'), doorOf('one', one))
    expect(await shown(await relayTo(servers[0]).show(question))).toMatchObject({ text: 'yes' })
    expect(readFileSync(file, 'utf8')).toBe(`${servers[0]} ${one.fingerprint}\n`)
  })

  /** All names the right signer, and the signature is another. */
  function forged(): ServerIdentity {
    const door = doorOf('one', one)
    const der = Buffer.from(new X509Certificate(door.certificate).raw)
    der[der.length - 1]! ^= 1
    return { ...door, certificate: `${new X509Certificate(der)}${one.certificate}` }
  }

  it.each([
    ['only sends its certificate along', () => doorOf('other', other, one)],
    ['has forged its signature', forged],
  ])('is not who %s', async (_, shows) => {
    writeFileSync(file, `${servers[0]} ${one.fingerprint}\n`)
    const { asked } = await netqd(servers[0], says('no'), shows())
    expect((await shown(await relayTo(servers[0]).show(question))).text).toContain('its certificate is not')
    expect(asked).toEqual([])
  })
})

describe('a node asks', () => {
  it('the first server, what was asked of it, and hands its answer back', async () => {
    const { asked } = await netqd(servers[0], says('{"a": "ß"}'))
    const reply = await shown(await relayTo(...servers).show(question))
    expect(reply).toEqual({ status: 200, type: 'application/json', text: '{"a": "ß"}', note: undefined })
    expect(asked).toEqual([question])
    expect(readFileSync(file, 'utf8')).toBe(`${servers[0]} ${one.fingerprint}\n`)
  })

  it('so that a server of build f0105f5 understands it', async () => {
    const bodies: string[] = []
    const { key, certificate: cert } = one
    const former = createServer({ key, cert }, async (call, response) => {
      bodies.push(await textOf(call))
      response.end()
    })
    await listen(former, servers[0])
    await shown(await relayTo(...servers).show(question))
    expect(bodies.map((body) => JSON.parse(body))).toEqual([{ ...question, table: 'link', show: 0 }])
  })

  it('the next server when one does not answer, says so, and goes on with that one', async () => {
    const second = await netqd(servers[1], says('second'))
    const relay = relayTo(...servers)
    expect(await shown(await relay.show(question))).toMatchObject({
      text: 'second',
      note: `${servers[0]} does not answer: netqd is not running there.\nThis is the answer of ${servers[1]}.`,
    })
    const first = await netqd(servers[0], says('first'))
    expect(await shown(await relay.show(question))).toMatchObject({ text: 'second', note: undefined })
    expect(first.asked).toEqual([])
    await second.close()
    expect(await shown(await relay.show(question))).toMatchObject({ text: 'first' })
  })

  it('the servers that the cluster has named since: one that was replaced would show an empty network', async () => {
    const [replaced, ...others] = servers
    const status = join(folder, 'agent-status.json')
    const relay = new QueryRelay(() => readUpstreamServers(status, servers), new KnownServers(file, log), log)
    await netqd(replaced, says('nothing'))
    await netqd(others[0]!, says('everything'))
    const answer = async () => (await shown(await relay.show(question))).text
    expect(await answer()).toBe('nothing')
    writeFileSync(status, JSON.stringify({ configured: servers, servers: others }))
    expect(await answer()).toBe('everything')
    // The operator has configured others, and the agent does not know them yet.
    writeFileSync(status, JSON.stringify({ configured: others, servers: others }))
    expect(readUpstreamServers(status, servers)).toEqual(servers)
  })

  it('the next server when one takes the connection and says nothing', async () => {
    await listen(
      createTcpServer(() => {}),
      servers[0],
    )
    await netqd(servers[1], says('second'))
    const reply = await shown(await relayTo(...servers).show(question))
    expect(reply.note).toContain(`${servers[0]} does not answer: no connection within 1 s.`)
  })

  it('a server that is at work on a large answer, for as long as that takes', async () => {
    const large = says('100,000 routes')
    await netqd(servers[0], () => new Promise((resolve) => setTimeout(() => resolve(large()), 5000)))
    expect(await shown(await relayTo(...servers).show(question))).toMatchObject({
      text: '100,000 routes',
      note: undefined,
    })
  })

  it('the next server when one says again and again that it is at work, for a minute', async () => {
    let said = 0
    const working = createServer({ key: one.key, cert: one.certificate }, (_, response) => {
      const saying = setInterval(() => {
        response.writeProcessing()
        said++
      }, 5)
      response.on('close', () => clearInterval(saying))
    })
    await listen(working, servers[0])
    await netqd(servers[1], says('second'))
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
    const timers = vi.spyOn(globalThis, 'setTimeout')
    try {
      let reply: HttpReply | undefined
      void relayTo(...servers)
        .show(question)
        .then((one) => {
          reply = one
        })
      const isHeard = () => timers.mock.calls.some(([, ms]) => ms! > 50_000)
      await expect.poll(isHeard).toBe(true)
      vi.advanceTimersByTime(30_000)
      const before = said
      await expect.poll(() => said).toBeGreaterThan(before + 20)
      expect(reply).toBeUndefined()
      vi.advanceTimersByTime(30_000)
      await expect.poll(() => reply).toBeDefined()
      expect(await shown(reply!)).toMatchObject({
        text: 'second',
        note: `${servers[0]} does not answer: it did not answer in time.\nThis is the answer of ${servers[1]}.`,
      })
    } finally {
      // All, and first: what is restored by itself is restored again at the end of the file, to the fake
      // timer.
      vi.restoreAllMocks()
      vi.useRealTimers()
    }
  })

  it('the next server when one cannot answer, but not when the question was wrong', async () => {
    await netqd(servers[0], () => Promise.reject(new Error('Redis does not answer.')))
    const wrong = createProblem(400, 'bad-argument', '`x` is no address.', { problem: 'x' })
    await netqd(servers[1], async () => toProblemReply(wrong, { exitStatus: 3 }))
    const { asked } = await netqd(servers[2], says('third'))
    const reply = await relayTo(...servers).show(question)
    expect(reply).toMatchObject({ status: 400, problem: wrong, exitStatus: 3 })
    expect(reply.warningText).toContain(
      `${servers[0]} does not answer: Redis does not answer.\nThis is the answer of ${servers[1]}`,
    )
    expect(asked).toEqual([])
  })

  it('all of them in vain, and says why of each', async () => {
    await netqd(servers[2], () => Promise.reject(new Error('Redis does not answer')))
    expect((await relayTo(...servers).show(question)).problem).toMatchObject({
      status: 503,
      code: 'unanswered',
      detail: `No telemetry server answers:\n  ${servers[0]} does not answer: netqd is not running there.\n  ${servers[1]} does not answer: netqd is not running there.\n  ${servers[2]} does not answer: Redis does not answer.`,
    })
  })

  it('for a long answer, which comes whole; one that breaks off is not taken for whole', async () => {
    const long = 'a line of a big table\n'.repeat(200_000)
    const { close } = await netqd(servers[0], says(long))
    const relay = relayTo(servers[0])
    expect((await shown(await relay.show(question))).text).toBe(long)
    await close()
    const half = new PassThrough()
    await netqd(servers[0], async () => ({ status: 200, type: 'text/plain', body: half }))
    half.write('the beginning')
    const reply = await relay.show(question)
    await once(reply.body as Readable, 'readable')
    half.destroy(new Error('Redis is gone'))
    await expect(shown(reply)).rejects.toThrow('aborted')
  })
})

describe('the certificate of a server', () => {
  it('is not believed when it is another than the first time; the next server is asked', async () => {
    const before = await netqd(servers[0], says('first'))
    const relay = relayTo(...servers)
    await shown(await relay.show(question))
    await before.close()
    const stranger = await netqd(servers[0], says('not what it was'), other)
    await netqd(servers[1], says('second'))
    const known = readFileSync(file, 'utf8')
    expect(await shown(await relay.show(question))).toMatchObject({
      status: 200,
      text: 'second',
      note: `${servers[0]} does not answer: its certificate is not the one of the first time, ${one.fingerprint}, but ${other.fingerprint}: if it was reinstalled, remove its line from ${file}.\nThis is the answer of ${servers[1]}.`,
    })
    expect(readFileSync(file, 'utf8')).toBe(`${known}${servers[1]} ${one.fingerprint}\n`)
    expect(stranger.asked).toEqual([])
    // The operator does as he is told.
    writeFileSync(file, '')
    await shown(await relayTo(servers[0]).show(question))
    expect(stranger.asked).toEqual([question])
    expect(readFileSync(file, 'utf8')).toBe(`${servers[0]} ${other.fingerprint}\n`)
  })

  it('is believed by nobody while the file of known servers is damaged', async () => {
    const { asked } = await netqd(servers[0], says('first'))
    writeFileSync(file, `${servers[0]} ${one.fingerprint.slice(0, -1)}\n`)
    expect((await shown(await relayTo(servers[0]).show(question))).text).toContain(
      `${file}, line 1: not a server and its fingerprint`,
    )
    expect(asked).toEqual([])
  })

  it('is kept in memory where the file cannot be written', async () => {
    file = '/sys/netq-test/known_servers'
    const first = await netqd(servers[0], says('first'))
    const relay = relayTo(servers[0])
    expect((await shown(await relay.show(question))).text).toBe('first')
    expect(logged.join()).toContain('that is forgotten when this process ends')
    await first.close()
    await netqd(servers[0], says('first'), other)
    expect((await shown(await relay.show(question))).text).toContain('not the one of the first time')
    expect(existsSync(file)).toBe(false)
  })
})
