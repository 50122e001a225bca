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
import { replaceFile } from '../../../../src/base/platform/files.ts'
import type { Logger } from '../../../../src/base/platform/log.ts'
import { resolvePaths } from '../../../../src/base/platform/paths.ts'
import { loadOrCreateTlsIdentity, type ServerTlsIdentity } from '../../../../src/cluster/pki/identity.ts'
import { ensureHttpsCertificate } from '../../../../src/cluster/pki/service-certificates.ts'
import { PinnedServerCertificates } from '../../../../src/http/pinned-certificates.ts'
import { type HttpReply, toProblemReply } from '../../../../src/http/reply.ts'
import { ResponseMemoryBudget } from '../../../../src/http/response-memory-budget.ts'
import { QUERY_HTTPS_PORT, type QueryRequest } from '../../../../src/protocol/cluster/local-api.ts'
import { createProblem } from '../../../../src/protocol/messages/problem.ts'
import { readNodeCredentials } from '../../../../src/query/relay/node-credentials.ts'
import { QueryRelay, readUpstreamServers } from '../../../../src/query/relay/relay.ts'
import { createQueryRpcListener } from '../../../../src/query/service/rpc-handler.ts'
import { QueryScheduler } from '../../../../src/query/service/scheduler.ts'
import { freshAddresses } from '../../../support/addresses.ts'

const query: QueryRequest = { question: 'interfaces', hostname: 'leaf*', args: { json: true, state: 'up' } }

let directory: string
let one: ServerTlsIdentity
let identityB: ServerTlsIdentity
beforeAll(() => {
  directory = mkdtempSync(join(tmpdir(), 're-'))
  one = loadOrCreateTlsIdentity(resolvePaths(join(directory, 'one')))
  identityB = loadOrCreateTlsIdentity(resolvePaths(join(directory, 'other')))
})
afterAll(() => rmSync(directory, { recursive: true, force: true }))

let servers: [string, string, string]
let file: string
let logged: string[]
let log: Logger
const closers: (() => Promise<unknown>)[] = []
beforeEach(() => {
  servers = freshAddresses()
  file = join(directory, 'known_servers')
  logged = []
  const record = (message: string) => logged.push(message)
  log = { debug: () => {}, info: record, warning: record, error: record }
})
afterEach(async () => {
  for (const close of closers.splice(0)) await close()
  rmSync(file, { force: true })
})

const relayTo = (...addresses: string[]) =>
  new QueryRelay(() => addresses, new PinnedServerCertificates(file, log), log)

async function listen(server: Server, address: string): Promise<() => Promise<void>> {
  const open = new Set<Socket>()
  server.on('connection', (socket: Socket) => {
    open.add(socket)
    socket.on('error', () => {})
  })
  server.listen({ host: address, port: QUERY_HTTPS_PORT })
  await once(server, 'listening')
  const close = async () => {
    for (const socket of open) socket.destroy()
    server.close()
    await once(server, 'close')
  }
  closers.push(() => (server.listening ? close() : Promise.resolve()))
  return close
}

/** Starts a fake netqd that records the queries it receives. */
async function startNetqd(
  address: string,
  respond: (request: QueryRequest) => Promise<HttpReply>,
  { key, certificate }: ServerTlsIdentity = one,
): Promise<{ received: QueryRequest[]; close: () => Promise<void> }> {
  const received: QueryRequest[] = []
  const show = (request: QueryRequest) => {
    received.push(request)
    return respond(request)
  }
  const listener = createQueryRpcListener({
    show,
    log,
    scheduler: new QueryScheduler(),
    responseBudget: new ResponseMemoryBudget(),
  })
  const close = await listen(createServer({ key, cert: certificate }, listener), address)
  return { received, close }
}

const respondWith = (text: string) => async (): Promise<HttpReply> => ({
  status: 200,
  type: 'application/json',
  body: text,
})

/** Reads a reply as the operator would see it. */
async function readReply(
  reply: HttpReply,
): Promise<{ status: number; type: string; text: string; note: string | undefined }> {
  const { status, type, body, warningText } = reply
  return { status, type, text: typeof body === 'string' ? body : await textOf(body), note: warningText }
}

describe('a server with a separate HTTPS key', () => {
  /** Returns the HTTPS certificate of a server. With `issuer`, the chain falsely claims another signer. */
  function createHttpsIdentity(
    name: string,
    identity: ServerTlsIdentity,
    issuer = identity,
  ): ServerTlsIdentity {
    const paths = resolvePaths(join(directory, name))
    const fingerprint = ensureHttpsCertificate(paths, identity)!
    const pem = readFileSync(paths.httpsCertificate, 'utf8').replace(identity.certificate, issuer.certificate)
    return { key: pem, certificate: pem, fingerprint }
  }

  it.each([
    ['nothing', () => ''],
    ['the server', () => one.fingerprint],
    ['the HTTPS key, as build f0105f5 did', () => createHttpsIdentity('one', one).fingerprint],
  ])('is pinned by its identity on a node that had pinned %s', async (_, pinned) => {
    writeFileSync(file, pinned() && `${servers[0]} ${pinned()}\n`)
    await startNetqd(servers[0], respondWith('yes'), createHttpsIdentity('one', one))
    expect(await readReply(await relayTo(servers[0]).show(query))).toMatchObject({ text: 'yes' })
    expect(readFileSync(file, 'utf8')).toBe(`${servers[0]} ${one.fingerprint}\n`)
  })

  /** Returns a certificate that names the right issuer but has an invalid signature. */
  function forged(): ServerTlsIdentity {
    const httpsIdentity = createHttpsIdentity('one', one)
    const der = Buffer.from(new X509Certificate(httpsIdentity.certificate).raw)
    der[der.length - 1]! ^= 1
    return { ...httpsIdentity, certificate: `${new X509Certificate(der)}${one.certificate}` }
  }

  it.each([
    [
      'merely includes the pinned certificate in its chain',
      () => createHttpsIdentity('other', identityB, one),
    ],
    ['has a forged signature', forged],
  ])('is rejected if it %s', async (_, getIdentity) => {
    writeFileSync(file, `${servers[0]} ${one.fingerprint}\n`)
    const { received } = await startNetqd(servers[0], respondWith('no'), getIdentity())
    expect((await readReply(await relayTo(servers[0]).show(query))).text).toContain('certificate mismatch')
    expect(received).toEqual([])
  })
})

describe('the relay', () => {
  it('forwards the query to the first server and returns its response', async () => {
    const { received } = await startNetqd(servers[0], respondWith('{"a": "ß"}'))
    const reply = await readReply(await relayTo(...servers).show(query))
    expect(reply).toEqual({ status: 200, type: 'application/json', text: '{"a": "ß"}', note: undefined })
    expect(received).toEqual([query])
    expect(readFileSync(file, 'utf8')).toBe(`${servers[0]} ${one.fingerprint}\n`)
  })

  it('sends a request that a server of build f0105f5 understands', async () => {
    const bodies: string[] = []
    const { key, certificate: cert } = one
    const legacyServer = createServer({ key, cert }, async (incoming, response) => {
      bodies.push(await textOf(incoming))
      response.end()
    })
    await listen(legacyServer, servers[0])
    await readReply(await relayTo(...servers).show(query))
    expect(bodies.map((body) => JSON.parse(body))).toEqual([query])
  })

  it('fails over to the next server, reports that, and keeps using it', async () => {
    const second = await startNetqd(servers[1], respondWith('second'))
    const relay = relayTo(...servers)
    expect(await readReply(await relay.show(query))).toMatchObject({
      text: 'second',
      note: `Query to ${servers[0]} failed: netqd is not running on that server.\nShowing the result from ${servers[1]}.`,
    })
    const first = await startNetqd(servers[0], respondWith('first'))
    expect(await readReply(await relay.show(query))).toMatchObject({ text: 'second', note: undefined })
    expect(first.received).toEqual([])
    await second.close()
    expect(await readReply(await relay.show(query))).toMatchObject({ text: 'first' })
  })

  it('uses the current cluster members, not a replaced server', async () => {
    const [replaced, ...others] = servers
    const status = join(directory, 'agent-status.json')
    const relay = new QueryRelay(
      () => readUpstreamServers(status, servers),
      new PinnedServerCertificates(file, log),
      log,
    )
    await startNetqd(replaced, respondWith('nothing'))
    await startNetqd(others[0]!, respondWith('everything'))
    const respond = async () => (await readReply(await relay.show(query))).text
    expect(await respond()).toBe('nothing')
    writeFileSync(status, JSON.stringify({ configured: servers, servers: others }))
    expect(await respond()).toBe('everything')
    // The operator has configured other servers, and the agent has not picked them up yet.
    writeFileSync(status, JSON.stringify({ configured: others, servers: others }))
    expect(readUpstreamServers(status, servers)).toEqual(servers)
  })

  it('fails over when a server accepts the connection and stays silent', async () => {
    await listen(
      createTcpServer(() => {}),
      servers[0],
    )
    await startNetqd(servers[1], respondWith('second'))
    const reply = await readReply(await relayTo(...servers).show(query))
    expect(reply.note).toContain(`Query to ${servers[0]} failed: connection timed out after 1 s.`)
  })

  it('waits for a server that is processing a slow query', async () => {
    const large = respondWith('100,000 routes')
    await startNetqd(servers[0], () => new Promise((resolve) => setTimeout(() => resolve(large()), 5000)))
    expect(await readReply(await relayTo(...servers).show(query))).toMatchObject({
      text: '100,000 routes',
      note: undefined,
    })
  })

  it('fails over after a minute even if a server keeps sending 102 Processing', async () => {
    let sentCount = 0
    const working = createServer({ key: one.key, cert: one.certificate }, (_, response) => {
      const timer = setInterval(() => {
        response.writeProcessing()
        sentCount++
      }, 5)
      response.on('close', () => clearInterval(timer))
    })
    await listen(working, servers[0])
    await startNetqd(servers[1], respondWith('second'))
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
    const timers = vi.spyOn(globalThis, 'setTimeout')
    try {
      let reply: HttpReply | undefined
      void relayTo(...servers)
        .show(query)
        .then((one) => {
          reply = one
        })
      const hasLongTimer = () => timers.mock.calls.some(([, ms]) => ms! > 50_000)
      await expect.poll(hasLongTimer).toBe(true)
      vi.advanceTimersByTime(30_000)
      const before = sentCount
      await expect.poll(() => sentCount).toBeGreaterThan(before + 20)
      expect(reply).toBeUndefined()
      vi.advanceTimersByTime(30_000)
      await expect.poll(() => reply).toBeDefined()
      expect(await readReply(reply!)).toMatchObject({
        text: 'second',
        note: `Query to ${servers[0]} failed: timed out waiting for the query to finish.\nShowing the result from ${servers[1]}.`,
      })
    } finally {
      // Restore all mocks first. A spy restored on its own is restored again at the end of the file, which
      // would bring back the fake timer.
      vi.restoreAllMocks()
      vi.useRealTimers()
    }
  })

  it('fails over when a server is unavailable, but not when the query is invalid', async () => {
    await startNetqd(servers[0], () => Promise.reject(new Error('Redis is unavailable.')))
    const wrong = createProblem(400, 'bad-argument', '`x` is no address.', { problem: 'x' })
    await startNetqd(servers[1], async () => toProblemReply(wrong, { exitStatus: 3 }))
    const { received } = await startNetqd(servers[2], respondWith('third'))
    const reply = await relayTo(...servers).show(query)
    expect(reply).toMatchObject({ status: 400, problem: wrong, exitStatus: 3 })
    expect(reply.warningText).toContain(
      `Query to ${servers[0]} failed: Redis is unavailable.\nShowing the result from ${servers[1]}`,
    )
    expect(received).toEqual([])
  })

  it('reports the reason for each server when all fail', async () => {
    await startNetqd(servers[2], () => Promise.reject(new Error('Redis is unavailable')))
    expect((await relayTo(...servers).show(query)).problem).toMatchObject({
      status: 503,
      code: 'unanswered',
      detail: `No telemetry server could run the query:\n  Query to ${servers[0]} failed: netqd is not running on that server.\n  Query to ${servers[1]} failed: netqd is not running on that server.\n  Query to ${servers[2]} failed: Redis is unavailable.`,
    })
  })

  it('reports an internal error, not an outage, if every server hits a bug', async () => {
    const bug = () => Promise.reject(new TypeError('x is not a function'))
    for (const server of servers.slice(0, 2)) await startNetqd(server, bug)
    const { problem } = await relayTo(servers[0], servers[1]).show(query)
    expect(problem).toMatchObject({ status: 500, code: 'internal-error' })
    expect((await relayTo(...servers).show(query)).problem).toMatchObject({ status: 503, code: 'unanswered' })
    await startNetqd(servers[2], respondWith('third'))
    expect(await readReply(await relayTo(...servers).show(query))).toMatchObject({ text: 'third' })
  })

  it('waits for a query that is queued on the server for longer than the first-response timeout', async () => {
    const release = Promise.withResolvers<void>()
    const { received } = await startNetqd(servers[0], () => release.promise.then(respondWith('done')))
    const relay = relayTo(servers[0])
    const replies = [1, 2].map(() => relay.show({ question: 'changes', args: {} }).then(readReply))
    await new Promise((resolve) => setTimeout(resolve, 5000))
    expect(received).toHaveLength(1)
    release.resolve()
    expect(await Promise.all(replies)).toMatchObject([{ text: 'done' }, { text: 'done' }])
  })

  it('streams a long response completely, and reports a truncated one as an error', async () => {
    const long = 'a line of a big table\n'.repeat(200_000)
    const { close } = await startNetqd(servers[0], respondWith(long))
    const relay = relayTo(servers[0])
    expect((await readReply(await relay.show(query))).text).toBe(long)
    await close()
    const half = new PassThrough()
    await startNetqd(servers[0], async () => ({ status: 200, type: 'text/plain', body: half }))
    half.write('the beginning')
    const reply = await relay.show(query)
    await once(reply.body as Readable, 'readable')
    half.destroy(new Error('Redis is gone'))
    await expect(readReply(reply)).rejects.toThrow('aborted')
  })
})

describe('certificate pinning', () => {
  it('rejects a changed certificate and fails over to the next server', async () => {
    const before = await startNetqd(servers[0], respondWith('first'))
    const relay = relayTo(...servers)
    await readReply(await relay.show(query))
    await before.close()
    const impostor = await startNetqd(servers[0], respondWith('not what it was'), identityB)
    await startNetqd(servers[1], respondWith('second'))
    const pinsBefore = readFileSync(file, 'utf8')
    expect(await readReply(await relay.show(query))).toMatchObject({
      status: 200,
      text: 'second',
      note: `Query to ${servers[0]} failed: certificate mismatch: expected the pinned ${one.fingerprint} but got ${identityB.fingerprint}; if the server was reinstalled, remove its line from ${file}.\nShowing the result from ${servers[1]}.`,
    })
    expect(readFileSync(file, 'utf8')).toBe(`${pinsBefore}${servers[1]} ${one.fingerprint}\n`)
    expect(impostor.received).toEqual([])
    // The operator follows the advice in the message.
    writeFileSync(file, '')
    await readReply(await relayTo(servers[0]).show(query))
    expect(impostor.received).toEqual([query])
    expect(readFileSync(file, 'utf8')).toBe(`${servers[0]} ${identityB.fingerprint}\n`)
  })

  it('trusts no server while the pin file is corrupt', async () => {
    const { received } = await startNetqd(servers[0], respondWith('first'))
    writeFileSync(file, `${servers[0]} ${one.fingerprint.slice(0, -1)}\n`)
    expect((await readReply(await relayTo(servers[0]).show(query))).text).toContain(
      `${file}, line 1: expected <address> <fingerprint>`,
    )
    expect(received).toEqual([])
  })

  it('keeps pins in memory if the file cannot be written', async () => {
    file = '/sys/netq-test/known_servers'
    const first = await startNetqd(servers[0], respondWith('first'))
    const relay = relayTo(servers[0])
    expect((await readReply(await relay.show(query))).text).toBe('first')
    expect(logged.join()).toContain('cannot save the certificate pins')
    await first.close()
    await startNetqd(servers[0], respondWith('first'), identityB)
    expect((await readReply(await relay.show(query))).text).toContain('certificate mismatch')
    expect(existsSync(file)).toBe(false)
  })
})

describe("a node's credentials", () => {
  const NOT_ENROLLED = toProblemReply(createProblem(401, 'reader-not-enrolled', 'Not enrolled.'))
  const refuse = async () => NOT_ENROLLED
  const createRelay = (addresses: string[]) => {
    const paths = resolvePaths(mkdtempSync(join(directory, 'node-')))
    const pins = new PinnedServerCertificates(file, log)
    return {
      paths,
      relay: new QueryRelay(
        () => addresses,
        pins,
        log,
        undefined,
        () => readNodeCredentials(paths),
      ),
    }
  }

  it('are tried on the next server, because a replica may be behind', async () => {
    await startNetqd(servers[0], refuse)
    await startNetqd(servers[1], respondWith('{}'))
    expect(await readReply(await relayTo(...servers).show(query))).toMatchObject({
      status: 200,
      note: expect.stringContaining(
        `Query to ${servers[0]} failed: it does not accept this node's credentials.`,
      ),
    })
  })

  it('are tried again while an agent that has just started enrolls', async () => {
    const replies = [NOT_ENROLLED, NOT_ENROLLED]
    await startNetqd(servers[0], async () => replies.pop() ?? respondWith('{}')())
    const { paths, relay } = createRelay([servers[0]])
    replaceFile(paths.nodeIdentity, `leaf01\n${'0'.repeat(64)}\n`)
    expect(await readReply(await relay.show(query))).toMatchObject({ status: 200, note: undefined })
  })

  it('are named in a refusal if their files are corrupt, even if other servers are down', async () => {
    await startNetqd(servers[1], refuse)
    const { paths, relay } = createRelay(servers)
    for (const path of [paths.nodeIdentity, paths.nodeApiToken]) {
      replaceFile(path, 'x\r\ny: \0')
      const { status, problem } = await relay.show(query)
      expect([status, problem?.detail]).toEqual([
        401,
        expect.stringContaining(`Not enrolled. This node cannot use ${path}`),
      ])
    }
  })
})
