import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { createServer, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { maskArguments } from '../../../../src/access/audit/mask-arguments.ts'
import { addEntraAppId, checkProvider } from '../../../../src/access/auth/sso/provider.ts'
import { SsoSettingCache } from '../../../../src/access/auth/sso/setting-cache.ts'
import { parseSsoOptions } from '../../../../src/admin/settings/sso/section.ts'
import { resolvePaths } from '../../../../src/base/platform/paths.ts'
import { toAdminCommands } from '../../../../src/cli/core/command.ts'
import { runRemoteCommand } from '../../../../src/cli/core/remote-command.ts'
import { ssoCommands } from '../../../../src/cli/settings/sso.ts'
import { finishSsoRoute, startSsoRoute } from '../../../../src/protocol/access/routes.ts'
import type { SsoSetting } from '../../../../src/settings/sso/schema.ts'
import { FakeOidcProvider, generateSigningKeys } from '../../../support/fake-oidc-provider.ts'
import { startLoginServer } from '../../../support/login-server.ts'

const ORIGIN = 'https://netq.example.net'
const SECRET = 'top-secret_1.+'
const DISCOVERY_PATH = '/.well-known/openid-configuration'
const REQUEST = {
  ...{ issuer: 'https://login.example.net', clientId: 'netq', secret: SECRET, urls: [ORIGIN] },
  ...{ administrators: ['admins'], operators: ['noc'], readers: ['staff'] },
}

/** Two servers of one cluster, and a fake provider. */
async function setUp(options: object = {}) {
  const provider = await new FakeOidcProvider().start()
  const parsed = parseSsoOptions({ ...REQUEST, issuer: provider.issuer, ...options }, undefined)
  const store: { setting?: SsoSetting } = {
    setting: { ...parsed, name: 'oidc', created: 0, by: '', revision: randomUUID() },
  }
  const startServer = () => startLoginServer(resolvePaths('/nonexistent'), async () => store.setting)
  const first = startServer()
  const second = startServer()
  const start = (request: object = {}) => first.post(startSsoRoute.path, { origin: ORIGIN, ...request })
  const authorize = async (request?: object) => {
    const { url, pending } = await start(request)
    return { pending, query: provider.authorize(url) }
  }
  const finish = (callback: object) => second.post(finishSsoRoute.path, callback)
  const logIn = async (request?: object) => finish(await authorize(request))
  return { provider, store, first, second, start, authorize, finish, logIn }
}

const refusal = (why: string | RegExp) => ({ ok: false, why: expect.stringMatching(why) })

function advanceClock(ms: number): void {
  vi.setSystemTime(Date.now() + ms)
  onTestFinished(() => void vi.useRealTimers())
}

describe('a login', () => {
  it('can start and finish on different servers, and has its role on both', async () => {
    const { provider, first, second, logIn } = await setUp()
    const { session } = await logIn()
    for (const server of [first, second]) {
      expect(await server.lookUp(session)).toEqual({
        user: 'sso:alice',
        role: 'operator',
        administers: false,
      })
      expect(await server.authorizeChange(session, 'operator')).toBe('sso:alice')
      await expect(server.authorizeChange(session)).rejects.toThrow(/requires the role administrator/)
    }
    expect(second.loginEvents).toMatchObject([
      { user: 'sso:alice', arguments: { role: 'operator', issuer: provider.issuer, subject: 'id-1' } },
    ])
  })

  it.each([
    [{ groups: ['staff', 'admins', 'noc'] }, {}, 'administrator'],
    [{ groups: 'staff' }, {}, 'reader'],
    [{ realm_access: { roles: ['noc'] } }, { groupsClaim: 'realm_access.roles' }, 'operator'],
    [{ 'https://example.net/groups': ['noc'] }, { groupsClaim: 'https://example.net/groups' }, 'operator'],
  ])('with the claims %j and %j has the role %s', async (claims, options, role) => {
    const { provider, logIn } = await setUp(options)
    provider.claims = claims
    expect(await logIn()).toMatchObject({ ok: true, user: 'sso:id-1', role })
  })

  it('takes from the user info only what the ID token lacks, and only for the same subject', async () => {
    const { provider, logIn } = await setUp()
    provider.userInfo = { email: 'bob@example.net', groups: ['admins'] }
    provider.claims = { groups: ['staff'] }
    expect(await logIn()).toMatchObject({ user: 'sso:bob@example.net', role: 'reader' })
    provider.claims = {}
    expect(await logIn()).toMatchObject({ role: 'administrator' })
    provider.userInfo = { sub: 'id-2', groups: ['admins'] }
    expect(await logIn()).toEqual(refusal(/"sub"/))
  })

  it.each([
    [{ groups: null }, { groups: ['noc'] }, 'groups'],
    [{ access: { account: ['admins'] } }, { access: { netq: ['noc'] } }, 'access.netq'],
  ])('uses the user info although the ID token has %j', async (claims, userInfo, groupsClaim) => {
    const { provider, logIn } = await setUp({ groupsClaim })
    provider.claims = { ...claims, preferred_username: '' }
    provider.userInfo = { ...userInfo, preferred_username: 'bob' }
    expect(await logIn()).toMatchObject({ user: 'sso:bob', role: 'operator' })
  })

  it('gets no role from an email address that the provider has not verified', async () => {
    const email = 'ada@example.net'
    const { provider, logIn } = await setUp({ groupsClaim: 'email', administrators: [email] })
    for (const isVerified of [false, 'false', undefined]) {
      provider.claims = { email, email_verified: isVerified }
      expect(await logIn()).toEqual(refusal(/has not verified the email address/))
    }
    provider.claims = { email, email_verified: true }
    expect(await logIn()).toMatchObject({ role: 'administrator' })
  })

  it('is audited with the groups that the provider sent, if none has a role', async () => {
    const { provider, second, logIn } = await setUp()
    provider.claims = { groups: ['/admins', '/noc'] }
    expect(await logIn()).toEqual(refusal(/in no group that has a role/))
    expect(second.loginEvents).toMatchObject([{ arguments: { groups: '/admins,/noc' } }])
  })

  it('is audited with a long list of groups in parts', async () => {
    const { provider, second, logIn } = await setUp()
    provider.claims = { groups: Array.from({ length: 10 }, () => randomUUID()) }
    await logIn()
    const { groups, groups2 } = second.loginEvents[0].arguments
    expect(groups + groups2).toBe(provider.claims.groups.join())
  })

  it('finishes in each of two tabs', async () => {
    const { authorize, finish } = await setUp()
    const tabs = [await authorize(), await authorize()]
    const pending = tabs.map((tab) => tab.pending).join('.')
    for (const { query } of tabs) expect(await finish({ pending, query })).toMatchObject({ ok: true })
  })

  it('works with thousands of groups, which do not enlarge the cookie', async () => {
    const { provider, logIn } = await setUp()
    provider.claims = { groups: [...Array.from({ length: 5000 }, () => randomUUID()), 'noc'] }
    const { role, session } = await logIn()
    expect([role, session.length < 400]).toEqual(['operator', true])
  })

  it.each([{ exp: 1 }, { nbf: 2 ** 32 }])('points to the clocks if the ID token has %j', async (claims) => {
    const { provider, logIn } = await setUp()
    provider.claims = claims
    expect(await logIn()).toEqual(refusal(/compare its clock with this server's/))
  })

  it.each([
    [{ groups: ['Admins', 'admins ', ['admins'], null] }, /in no group that has a role/, 'sso-no-role'],
    [{}, /sent no claim "groups"/, 'sso-no-role'],
    [{ _claim_names: { groups: 'src1' } }, /in too many groups/, 'sso-group-overage'],
    [{ groups: ['admins'], iss: 'https://other.example.net' }, /"iss"/, 'sso-provider'],
    [{ groups: ['admins'], aud: 'other' }, /"aud"/, 'sso-provider'],
    [{ groups: ['admins'], nonce: 'other' }, /"nonce"/, 'sso-provider'],
    [{ groups: ['admins'], exp: 1 }, /"exp"/, 'sso-provider'],
  ])('with the claims %j is refused and audited', async (claims, why, code) => {
    const { provider, second, logIn } = await setUp()
    provider.claims = claims
    expect(await logIn()).toEqual(refusal(why))
    const user = code === 'sso-provider' ? '(unknown)' : 'sso:id-1'
    expect(second.loginEvents).toMatchObject([{ user, result: 'denied', code }])
  })

  it('is refused if another key has signed the ID token', async () => {
    const { provider, logIn } = await setUp()
    provider.signingKey = generateSigningKeys().privateKey
    expect(await logIn()).toEqual(refusal(/signature/))
  })

  it.each([
    ['root', 'sso:root'],
    ['a (as root)\n\u001b[2J\u202e\ud800', 'sso:a_(as_root)__[2J__'],
    ['x'.repeat(5000), `sso:${'x'.repeat(90)}`],
  ])('gets no rights from its name (%#)', async (name, user) => {
    const { provider, second, logIn } = await setUp()
    provider.claims = { preferred_username: name, groups: ['staff'] }
    const { session } = await logIn()
    expect(await second.lookUp(session)).toEqual({ user, role: 'reader', administers: false })
    await expect(second.authorizeChange(session, 'operator')).rejects.toThrow(/has the role reader/)
  })

  it('needs the state and the cookie of the same start, once and in time', async () => {
    const { provider, first, authorize, finish } = await setUp()
    const mine = await authorize()
    const other = await authorize()
    const invalid = refusal(/did not start in this browser/)
    expect(await finish({ query: mine.query })).toEqual(invalid)
    expect(await finish({ ...mine, pending: other.pending })).toEqual(invalid)
    expect(await finish({ ...mine, pending: mine.pending.slice(4) })).toEqual(invalid)
    expect(await finish({ ...mine, query: mine.query.replace(/&state.*/, '') })).toEqual(invalid)
    expect(await finish({ pending: 1, query: {} })).toEqual(invalid)
    expect(provider.tokenRequests).toEqual([])
    expect(await finish(mine)).toMatchObject({ ok: true })
    expect(await finish(mine)).toEqual(invalid)
    expect(await first.post(finishSsoRoute.path, mine)).toEqual(refusal(/invalid_grant/))
    advanceClock(601_000)
    expect(await finish(other)).toEqual(invalid)
  })

  it("reports the provider's refusal, and a response from another issuer", async () => {
    const { authorize, finish } = await setUp()
    const denied = await authorize()
    const mixed = await authorize()
    const query = denied.query.replace(/code=[^&]*/, 'error=access_denied&error_description=a%1Bb')
    expect(await finish({ ...denied, query })).toEqual(refusal(/answered access_denied \(a[ -~\ufffd]+b\)/))
    expect(await finish({ ...mixed, query: `${mixed.query}&iss=other` })).toEqual(refusal(/"iss"/))
  })

  it('returns only to a configured origin, and to a path on it', async () => {
    const { start, logIn } = await setUp()
    for (const origin of ['https://evil.example.net', `${ORIGIN}.evil.example.net`, `${ORIGIN}:444`, 7])
      expect(await start({ origin })).toEqual(refusal(/not set up for this address/))
    const { url } = await start({ origin: 'https://192.0.2.1:9443' })
    expect(new URL(url).searchParams.get('redirect_uri')).toBe('https://192.0.2.1:9443/sso/callback')
    expect(await logIn({ returnTo: '/alerts/7?a=b' })).toMatchObject({ returnTo: '/alerts/7?a=b' })
    for (const returnTo of [
      '//evil.example.net',
      '/\\evil.example.net',
      '/\t/evil',
      'https://evil.example.net',
    ])
      expect(await logIn({ returnTo })).toMatchObject({ returnTo: '/' })
  })

  it.each([
    [undefined, undefined, `Basic ${btoa('netq:top-secret_1.%2B')}`, undefined],
    [['client_secret_post'], undefined, undefined, SECRET],
    [['client_secret_basic', 'client_secret_post'], 'post', undefined, SECRET],
    [['client_secret_basic'], 'none', undefined, undefined],
  ])('authenticates the client for the methods %j and auth %s', async (methods, auth, header, secret) => {
    const { provider, logIn } = await setUp({ auth })
    provider.metadata = { token_endpoint_auth_methods_supported: methods }
    expect(await logIn()).toMatchObject({ ok: true })
    const [{ authorization, form }] = provider.tokenRequests
    expect([authorization, form.client_secret]).toEqual([header, secret])
  })

  it('shows a wrong secret or issuer path when the setting is entered, and audits the reason', async () => {
    const { provider, store, second, logIn } = await setUp()
    await checkProvider(store.setting)
    provider.overrides['/token'] = (_, response) =>
      response.writeHead(400, { 'content-type': 'application/json' }).end('{"error": "invalid_client"}')
    await expect(checkProvider(store.setting)).rejects.toThrow('check the client ID, its secret')
    await logIn()
    expect(second.loginEvents[0].arguments.reason).toContain('invalid_client')
    provider.overrides[DISCOVERY_PATH] = (_, response) => response.writeHead(401).end()
    await expect(checkProvider(store.setting)).rejects.toThrow(`${DISCOVERY_PATH}; check the path`)
  })

  it('hides the secret in an error that quotes it', async () => {
    const { provider, logIn } = await setUp()
    provider.overrides['/token'] = (_, response) =>
      response
        .writeHead(401, { 'content-type': 'application/json', 'www-authenticate': 'Basic' })
        .end(JSON.stringify({ error: 'invalid_client', error_description: SECRET }))
    expect(await logIn()).toEqual(refusal(/answered invalid_client \(\(hidden\)\)/))
  })

  it('limits the requests to a provider that hangs, and their time', async () => {
    const { provider, start } = await setUp()
    provider.overrides[DISCOVERY_PATH] = (_, response) => void response.write('{')
    const results = await Promise.all(Array.from({ length: 20 }, () => start()))
    expect(results.filter(({ why }) => /did not respond within 5 s/.test(why))).toHaveLength(16)
    expect(results.filter(({ why }) => /too many concurrent/.test(why))).toHaveLength(4)
  })

  it('finishes while starts that wait for the provider hold all their slots', async () => {
    const { provider, first, start, authorize } = await setUp()
    const callback = await authorize()
    const waiting: ServerResponse[] = []
    provider.overrides[DISCOVERY_PATH] = (_, response) => void waiting.push(response)
    const starts = Array.from({ length: 16 }, () => start())
    await expect.poll(() => waiting.length, { timeout: 60_000 }).toBe(16)
    delete provider.overrides[DISCOVERY_PATH]
    expect(await first.post(finishSsoRoute.path, callback)).toMatchObject({ ok: true, user: 'sso:alice' })
    for (const response of waiting) response.destroy()
    await Promise.all(starts)
  })
})

describe('a session', () => {
  it.each([
    ['changed', (setting: SsoSetting) => ({ ...setting, revision: randomUUID() })],
    ['deleted', () => undefined],
  ])('ends when the setting is %s, and so does a pending login', async (_, change) => {
    const { store, first, logIn, authorize, finish } = await setUp()
    const { session } = await logIn()
    const callback = await authorize()
    store.setting = change(store.setting)
    expect(await first.lookUp(session)).toEqual({ ended: 'reconfigured' })
    await expect(first.authorizeChange(session, 'operator')).rejects.toMatchObject({
      reason: { code: 'not-logged-in' },
    })
    expect(await finish(callback)).toMatchObject({ ok: false })
  })

  it('ends at logout, and after its lifetime', async () => {
    const { first, logIn } = await setUp({ lifetimeMs: 300_000 })
    const one = await logIn()
    const other = await logIn()
    await first.logOut(one.session)
    expect(await first.lookUp(one.session)).toEqual({})
    expect(first.loginEvents).toMatchObject([{ action: 'console logout', arguments: { subject: 'id-1' } }])
    expect(await first.lookUp(other.session)).toMatchObject({ user: 'sso:alice' })
    advanceClock(301_000)
    expect(await first.lookUp(other.session)).toEqual({ ended: 'expired' })
  })

  it('is checked against the last known setting while Redis is down', async () => {
    const read = vi.fn().mockRejectedValue(new Error('LOADING'))
    const cache = new SsoSettingCache(read)
    await expect(cache.fetch()).rejects.toThrow(/cannot read the single sign-on setting/)
    read.mockResolvedValueOnce({ revision: 'r' })
    await cache.poll()
    expect(await cache.fetch()).toEqual({ revision: 'r' })
  })
})

describe('the setting', () => {
  it.each([
    [{ issuer: 'http://login.example.net' }, /issuer must start with https/],
    [{ issuer: 'http://127.0.0.1.example.net' }, /issuer must start with https/],
    [{ issuer: 'https://a:b@login.example.net' }, /issuer must be a URL without credentials/],
    [{ issuer: `https://login.example.net${DISCOVERY_PATH}` }, /issuer must end before/],
    [{ urls: ['https://netq.example.net/console'] }, /url must be https:\/\/ URLs without a path/],
    [{ administrators: [], operators: [], readers: [] }, /give the groups/],
    [{ operators: ['noc', ''] }, /operators must not be empty/],
    [{ lifetimeMs: 1000 }, /lifetime must be between/],
    [{ secret: undefined }, /give the client secret/],
    [{ ca: 'text' }, /CA file/],
  ])('refuses %j', (change, message) => {
    expect(() => parseSsoOptions({ ...REQUEST, ...change }, undefined)).toThrow(message)
  })

  it('keeps the secret only for the same provider and client', () => {
    const previous = parseSsoOptions(REQUEST, undefined)
    const request = { ...REQUEST, secret: undefined }
    expect(parseSsoOptions(request, previous).secret).toBe(SECRET)
    for (const change of [{ issuer: 'https://other.example.net' }, { clientId: 'other' }])
      expect(() => parseSsoOptions({ ...request, ...change }, previous)).toThrow(/give the client secret/)
  })

  it('is audited without its secret', () => {
    expect(maskArguments(REQUEST)).toMatchObject({
      issuer: REQUEST.issuer,
      operators: 'noc',
      secret: '(hidden)',
    })
    expect(maskArguments({ issuer: 'https://a:b@example.net' })).toEqual({ issuer: '(hidden)' })
  })

  it.each([
    [{ issuer: 'https://other.example.net' }, /calls itself https:\/\/other.example.net/],
    [{ authorization_endpoint: 'javascript:alert(1)' }, /authorization_endpoint is missing or/],
    [{ token_endpoint: 'http://login.example.net/token' }, /token_endpoint is missing or/],
    [{ code_challenge_methods_supported: ['plain'] }, /PKCE/],
    [{ token_endpoint_auth_methods_supported: ['private_key_jwt'] }, /accepts neither/],
    [{ id_token_signing_alg_values_supported: ['HS256', 'none'] }, /signing key/],
    [{ padding: 'x'.repeat(600_000) }, /sent more than 512 KiB/],
  ])('refuses a provider by its discovery document (%#)', async (metadata, message) => {
    const { provider, store } = await setUp()
    provider.metadata = metadata
    await expect(checkProvider(store.setting)).rejects.toThrow(message)
  })

  it('is refused for a provider that hangs before the CLI gives up on cts-auth', async () => {
    const { provider, store } = await setUp()
    provider.overrides[DISCOVERY_PATH] = () => {}
    const root = mkdtempSync(join(tmpdir(), 'netq-sso-'))
    const { ctsAdminSocket } = resolvePaths(root)
    mkdirSync(dirname(ctsAdminSocket), { recursive: true })
    const fakeCtsAuth = createServer((_, response) =>
      checkProvider(store.setting).catch(({ message }) =>
        response.writeHead(400).end(JSON.stringify({ code: 'bad-sso', facts: {}, sentence: message })),
      ),
    )
    await once(fakeCtsAuth.listen(ctsAdminSocket), 'listening')
    onTestFinished(() => {
      fakeCtsAuth.close()
      rmSync(root, { recursive: true })
    })
    const commands = toAdminCommands(ssoCommands)
    const io = { out: vi.fn(), err: vi.fn(), confirm: vi.fn() }
    const targets = { servers: [{ root }], node: { root }, isDemo: false }
    await runRemoteCommand(
      commands[0] as Parameters<typeof runRemoteCommand>[0],
      {},
      { io, targets, commands },
    )
    expect(io.err.mock.calls.join()).toMatch(/the identity provider .* did not respond within 5 s/)
  })

  it('follows no redirect', async () => {
    const { provider, store } = await setUp()
    provider.overrides[DISCOVERY_PATH] = (_, response) =>
      response.writeHead(302, { location: '/other' }).end()
    await expect(checkProvider(store.setting)).rejects.toThrow(/HTTP 302/)
  })

  it.each([
    ['http://', 1],
    ['', 1],
    ['http://user:hunter2%@', 1],
    ['http://user:x#hunter2@', 0],
  ])('reads HTTPS_PROXY=%s..., and never quotes it', async (prefix, tunnelCount) => {
    const targets: string[] = []
    const fakeProxy = createServer().on('connect', ({ url }, socket) => {
      targets.push(url)
      socket.end('HTTP/1.1 403 Forbidden\r\n\r\n')
    })
    await once(fakeProxy.listen(0, '127.0.0.1'), 'listening')
    onTestFinished(() => {
      fakeProxy.close()
      vi.unstubAllEnvs()
    })
    const proxyUrl = `${prefix}127.0.0.1:${(fakeProxy.address() as AddressInfo).port}`
    for (const name of ['https_proxy', 'HTTPS_PROXY']) vi.stubEnv(name, proxyUrl)
    for (const name of ['no_proxy', 'NO_PROXY']) vi.stubEnv(name, '')
    // A loopback address that the product does not recognize as one, so that nothing can leave this machine.
    const options = parseSsoOptions({ ...REQUEST, issuer: 'https://[::ffff:7f00:1]:1' }, undefined)
    const message = await checkProvider(options).catch((error) => error.message)
    expect(message).not.toContain('hunter2')
    expect(message).toMatch(tunnelCount > 0 ? /cannot be reached through the proxy/ : /cannot be reached \(/)
    expect(targets).toEqual(Array(tunnelCount).fill('[::ffff:7f00:1]:1'))
  })
})

it("only Entra ID's discovery names the application", () => {
  const toUrl = (path: string) => `https://login.example/${path}/.well-known/openid-configuration`
  const entra = toUrl('00000000-1111-2222-3333-444444444444/v2.0')
  expect(addEntraAppId(entra, 'a b')).toBe(`${entra}?appid=a%20b`)
  expect(addEntraAppId(toUrl('realms/ops'), 'a')).toBe(toUrl('realms/ops'))
})
