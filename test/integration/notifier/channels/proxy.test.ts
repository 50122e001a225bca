import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync, statSync } from 'node:fs'
import { createServer as createHttpServer, request } from 'node:http'
import { createServer as createHttpsServer } from 'node:https'
import { type AddressInfo, connect, type Server, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { resolvePaths } from '../../../../src/base/platform/paths.ts'
import { selectProxy } from '../../../../src/http/client/proxy.ts'
import { createChannel, redactIntegration } from '../../../../src/notifier/channels/index.ts'
import { listProxyWarnings } from '../../../../src/notifier/channels/proxy.ts'
import { parseNotifierSections } from '../../../../src/notifier/config/parse.ts'
import { publishProxyEnvironment, readProxyEnvironment } from '../../../../src/notifier/proxy-environment.ts'
import { createSelfSigned, installSystemCas } from '../../../support/notifier/certificate.ts'
import { createChannelContext, notifications, startHttpReceiver } from '../../../support/notifier/receiver.ts'
import { caseFixture } from '../../../support/tables/fixtures.ts'

const neverAborted = new AbortController().signal
afterEach(() => void vi.unstubAllEnvs())

async function listening(server: Server): Promise<number> {
  const sockets = new Set<Socket>()
  server.on('connection', (socket: Socket) => {
    sockets.add(socket)
    socket.on('close', () => sockets.delete(socket))
  })
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy()
    server.close()
  })
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')
  return (server.address() as AddressInfo).port
}

/** Starts a fake HTTP proxy that records its requests. Only the proxy can resolve `hooks.slack.example`. */
async function proxyTo(port: () => number, refuse?: number) {
  const requests: string[] = []
  const record = (text: string, authorization?: string) =>
    requests.push(
      authorization ? `${text} by ${Buffer.from(authorization.slice(6), 'base64').toString()}` : text,
    )
  const server = createHttpServer((from, to) => {
    record(`${from.method} ${from.url}`, from.headers['proxy-authorization'])
    const { pathname } = new URL(from.url!)
    const onward = request(
      { host: '127.0.0.1', port: port(), path: pathname, method: 'POST' },
      (response) => {
        to.writeHead(response.statusCode!, response.headers)
        response.pipe(to)
      },
    )
    from.pipe(onward)
  })
  server.on('connect', ({ url, headers }, socket: Socket) => {
    record(`CONNECT ${url}`, headers['proxy-authorization'])
    if (refuse !== undefined) {
      socket.end(`HTTP/1.1 ${refuse} No\r\n\r\n`)
      return
    }
    const onward = connect(port(), '127.0.0.1', () => {
      socket.write('HTTP/1.1 200 Connection established\r\n\r\n')
      socket.pipe(onward).pipe(socket)
    })
    for (const end of [socket, onward]) end.on('error', () => {})
  })
  return { asked: requests, address: `http://127.0.0.1:${await listening(server)}` }
}

async function secureReceiver() {
  const identity = createSelfSigned('DNS:hooks.slack.example,IP:2001:db8::9')
  const received: string[] = []
  const server = createHttpsServer(identity, (from, to) => {
    received.push(`${from.headers.host} ${from.url}`)
    from.resume().on('end', () => to.end('ok'))
  })
  return { received, certificate: identity.cert, port: await listening(server) }
}

const slackAt = (webhook: string, proxy?: string) =>
  createChannel(
    { name: 's', type: 'slack', severity: 'INFO', webhook, ...(proxy === undefined ? {} : { proxy }) },
    createChannelContext(),
  )

describe('a receiver behind a proxy', () => {
  const environment = caseFixture('68-proxy-only-network.txt')

  it('is reached through a tunnel via the proxy in the environment', async () => {
    const hooks = await secureReceiver()
    const proxy = await proxyTo(() => hooks.port)
    for (const [, name, value] of environment.matchAll(/^(HTTPS?_PROXY)=(.*)$/gm))
      vi.stubEnv(name!, value!.replace('http://127.0.0.1:<port>', proxy.address))
    const slack = slackAt('https://hooks.slack.example/services/T')
    // The certificate is still verified, because the proxy is not trusted.
    const { accepted, problem } = await slack.send(notifications(1), neverAborted)
    expect({ accepted, problem }).toEqual({
      accepted: 0,
      problem: `cannot connect to hooks.slack.example through proxy ${new URL(proxy.address).host} (DEPTH_ZERO_SELF_SIGNED_CERT): the certificate is not signed by a trusted CA; install the CA on all servers, or set the channel's \`ca\``,
    })
    installSystemCas(hooks.certificate)
    expect(await slack.send(notifications(2), neverAborted)).toEqual({ accepted: 2 })
    expect(hooks.received).toEqual(['hooks.slack.example /services/T'])
    expect(new Set(proxy.asked)).toEqual(new Set(['CONNECT hooks.slack.example:443']))
  })

  it('is verified by its IPv6 address', async () => {
    const hooks = await secureReceiver()
    const proxy = await proxyTo(() => hooks.port)
    installSystemCas(hooks.certificate)
    const slack = slackAt('https://[2001:db8::9]/services/T', proxy.address)
    expect(await slack.send(notifications(1), neverAborted)).toEqual({ accepted: 1 })
    expect(proxy.asked).toEqual(['CONNECT [2001:db8::9]:443'])
  })

  it('is reached over plain HTTP via the authenticated proxy in netq.yml', async () => {
    const hooks = await startHttpReceiver()
    onTestFinished(() => hooks.close())
    const proxy = await proxyTo(() => hooks.port)
    vi.stubEnv('HTTP_PROXY', 'http://127.0.0.1:1')
    const slack = slackAt(
      'http://hooks.slack.example/services/T',
      proxy.address.replace('//', '//netq:p%40ss@'),
    )
    expect(await slack.send(notifications(1), neverAborted)).toEqual({ accepted: 1 })
    expect(hooks.received.map(({ path }) => path)).toEqual(['/services/T'])
    expect(proxy.asked).toEqual(['POST http://hooks.slack.example/services/T by netq:p@ss'])
  })

  it.each([
    [407, 'returned HTTP 407 to CONNECT: authentication is required; use http://USER:PASSWORD@HOST:PORT'],
    [503, 'returned HTTP 503 to CONNECT'],
  ])('reports a proxy that returns %i', async (status, expected) => {
    const proxy = await proxyTo(() => 1, status)
    const sent = await slackAt('https://hooks.slack.example/', proxy.address).send(
      notifications(1),
      neverAborted,
    )
    const { host } = new URL(proxy.address)
    expect(sent).toEqual({ accepted: 0, problem: `hooks.slack.example: proxy ${host} ${expected}` })
  })

  it.each(['https://hooks.slack.example/', 'http://hooks.slack.example/'])(
    'reports an unreachable proxy for %s',
    async (url) => {
      const sent = await slackAt(url, 'http://127.0.0.1:1').send(notifications(1), neverAborted)
      const problem = 'hooks.slack.example: cannot connect to proxy 127.0.0.1:1 (ECONNREFUSED)'
      expect(sent).toEqual({ accepted: 0, problem })
    },
  )

  it.each(['socks5://netq:SECRET@127.0.0.1:1', 'http://netq:SECRET@[oops'])(
    'is skipped if the variable is %s, with a warning that omits the value',
    (value) => {
      const env = { https_proxy: value, HTTP_PROXY: '10.0.0.1:3128' }
      expect(selectProxy(new URL('https://hooks.slack.example/'), undefined, env)).toBeUndefined()
      expect(selectProxy(new URL('http://hooks.slack.example/'), undefined, env)?.host).toBe('10.0.0.1:3128')
      expect(listProxyWarnings(env)).toEqual([expect.stringMatching(/^HTTPS_PROXY .* connect directly/)])
      expect(listProxyWarnings(env).join()).not.toContain('SECRET')
    },
  )

  it('is not bypassed if only one spelling of the variable is unusable', () => {
    const env = { https_proxy: 'socks5://127.0.0.1:1', HTTPS_PROXY: 'http://127.0.0.1:3128' }
    expect(selectProxy(new URL('https://hooks.slack.example/'), undefined, env)?.host).toBe('127.0.0.1:3128')
    expect(listProxyWarnings(env)).toEqual([])
  })

  it("is reached with the notifier's variables by another process", async () => {
    const root = mkdtempSync(join(tmpdir(), 'proxy-'))
    onTestFinished(() => rmSync(root, { recursive: true }))
    const paths = resolvePaths(root)
    mkdirSync(dirname(paths.notifierProxyEnvironment), { recursive: true })
    const hooks = await startHttpReceiver()
    onTestFinished(() => hooks.close())
    const proxy = await proxyTo(() => hooks.port)
    publishProxyEnvironment(paths, { http_proxy: proxy.address, OTHER: 'secret' })
    expect(statSync(paths.notifierProxyEnvironment).mode & 0o777).toBe(0o600)
    const proxyEnvironment = readProxyEnvironment(paths)
    expect(proxyEnvironment).toEqual({ http_proxy: proxy.address })
    const slack = {
      name: 's',
      type: 'slack',
      severity: 'INFO',
      webhook: 'http://hooks.slack.example/',
    } as const
    const channel = createChannel(slack, createChannelContext({ proxyEnvironment }))
    expect(await channel.send(notifications(1), neverAborted)).toEqual({ accepted: 1 })
  })

  it('has the normal request timeout', async () => {
    const silentProxy = createHttpServer().on('connect', () => {})
    const channel = createChannel(
      {
        name: 's',
        type: 'slack',
        severity: 'INFO',
        webhook: 'https://hooks.slack.example/',
        proxy: `http://127.0.0.1:${await listening(silentProxy)}`,
      },
      createChannelContext({ timeoutMs: 200 }),
    )
    const problem = 'hooks.slack.example did not respond within 0.2 s'
    expect(await channel.send(notifications(1), neverAborted)).toEqual({ accepted: 0, problem })
  })
})

describe('selectProxy', () => {
  const env = { HTTPS_PROXY: 'http://10.0.0.1:3128', http_proxy: '10.0.0.2:8080' }
  const reached = (url: string, overrides: Record<string, string> = {}, setting?: string) =>
    selectProxy(new URL(url), setting, { ...env, ...overrides })?.host

  it.each([
    ['https://hooks.slack.com/x', {}, undefined, '10.0.0.1:3128'],
    ['http://hooks.example/x', {}, undefined, '10.0.0.2:8080'],
    ['https://hooks.slack.com/x', { https_proxy: 'http://10.0.0.3:1' }, undefined, '10.0.0.3:1'],
    ['https://hooks.slack.com/x', {}, 'http://10.0.0.9:3128', '10.0.0.9:3128'],
    ['https://hooks.slack.com/x', {}, 'none', undefined],
    ['http://127.0.0.1:8080/x', {}, undefined, undefined],
    ['http://localhost/x', {}, undefined, undefined],
    ['http://[::1]/x', {}, undefined, undefined],
    ['https://hooks.slack.com/x', { HTTPS_PROXY: 'https://10.0.0.1:8443' }, undefined, '10.0.0.1:8443'],
    ['https://hooks.slack.com/x', { HTTPS_PROXY: '[2001:db8::1]:3128' }, undefined, '[2001:db8::1]:3128'],
  ])('for %s with %j and setting %s returns %s', (url, overrides, setting, proxy) => {
    expect(reached(url, overrides, setting)).toBe(proxy)
  })

  it.each([
    ['*', true],
    ['example.net, slack.com', true],
    ['.slack.com', true],
    ['*.slack.com', true],
    ['hooks.slack.com:443', true],
    ['hooks.slack.com:8443', false],
    ['lack.com', false],
    ['', false],
  ])('NO_PROXY=%s bypasses the proxy for hooks.slack.com: %s', (exceptions, excepted) => {
    expect(reached('https://hooks.slack.com/x', { NO_PROXY: exceptions }) === undefined).toBe(excepted)
  })

  it.each([
    ['10.1.0.0/16', 'https://10.1.2.3/', true],
    ['10.1.0.0/16', 'https://10.2.2.3/', false],
    ['10.1.2.3', 'https://10.1.2.3/', true],
    ['2001:db8::/32', 'https://[2001:db8::7]/', true],
    ['2001:db8::7', 'https://[2001:db8::7]/', true],
    ['10.0.0.0/99', 'https://10.1.2.3/', false],
  ])('no_proxy=%s bypasses the proxy for %s: %s', (exceptions, url, excepted) => {
    expect(reached(url, { no_proxy: exceptions }) === undefined).toBe(excepted)
  })
})

describe('the proxy setting in netq.yml', () => {
  const yml = `netq-notifier: {proxy: "http://netq:secret@10.0.0.1:3128"}
notifier-integrations:
  - {name: a, type: slack, webhook: "https://hooks.slack.com/x"}
  - {name: b, type: slack, webhook: "https://hooks.slack.com/x", proxy: none}
  - {name: c, type: email, server: mail.example.net, from: a@example.net, to: [b@example.net]}
`
  it('is the default for HTTP integrations, and its password is hidden', async () => {
    const { settings } = await parseNotifierSections(yml, 'netq.yml')
    expect(settings.integrations.map((entry) => redactIntegration(entry).proxy)).toEqual([
      'http://(hidden)@10.0.0.1:3128',
      'none',
      undefined,
    ])
  })

  it('hides all of the password of an https proxy', async () => {
    const { settings } = await parseNotifierSections(
      yml.replace('http://netq:secret', 'https://netq:se@cret'),
      'netq.yml',
    )
    expect(redactIntegration(settings.integrations[0]!).proxy).toBe('https://(hidden)@10.0.0.1:3128')
  })

  it('rejects a value that is not an HTTP proxy URL', async () => {
    await expect(
      parseNotifierSections(yml.replace('proxy: none', 'proxy: socks://x'), 'netq.yml'),
    ).rejects.toThrow(
      'netq.yml, line 4: `proxy` must be an http:// or https:// proxy URL such as http://10.0.0.1:3128, or none',
    )
  })
})
