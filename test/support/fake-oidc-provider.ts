import { createHash, generateKeyPairSync, type KeyObject, randomUUID, sign } from 'node:crypto'
import { once } from 'node:events'
import { createServer, type IncomingMessage, type RequestListener } from 'node:http'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import { onTestFinished } from 'vitest'

export const generateSigningKeys = () => generateKeyPairSync('ec', { namedCurve: 'P-256' })
const keys = generateSigningKeys()

/** A fake OpenID Connect provider on loopback, for the responses that a real one does not give. */
export class FakeOidcProvider {
  issuer = ''
  /** These replace fields of the discovery document, the ID token and the user info. */
  metadata: object = {}
  claims: object = { preferred_username: 'alice', groups: ['noc'] }
  userInfo: object = {}
  signingKey: KeyObject = keys.privateKey
  /** Replaces the handlers of paths. */
  readonly overrides: Record<string, RequestListener> = {}
  readonly tokenRequests: { authorization: string | undefined; form: Record<string, string> }[] = []
  private readonly logins = new Map<string, URLSearchParams>()

  /** Listens until the test ends. */
  async start(): Promise<this> {
    const server = createServer(async (request, response) => {
      const override = this.overrides[request.url!]
      if (override) return override(request, response)
      const body = await this.respond(request)
      response.writeHead(body ? 200 : 400, { 'content-type': 'application/json' })
      response.end(JSON.stringify(body ?? { error: 'invalid_grant' }))
    })
    await once(server.listen(0, '127.0.0.1'), 'listening')
    onTestFinished(() => server.close().closeAllConnections())
    this.issuer = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
    return this
  }

  /** Logs the user in, and returns the query of the redirect. */
  authorize(loginUrl: string): string {
    const code = randomUUID()
    const { searchParams } = new URL(loginUrl)
    this.logins.set(code, searchParams)
    return `?${new URLSearchParams({ code, state: searchParams.get('state')! })}`
  }

  private async respond(request: IncomingMessage): Promise<object | undefined> {
    const { issuer } = this
    if (request.url === '/jwks') return { keys: [keys.publicKey.export({ format: 'jwk' })] }
    if (request.url === '/userinfo') return { sub: 'id-1', ...this.userInfo }
    if (request.url === '/token') return this.redeem(request)
    return {
      ...{ issuer, authorization_endpoint: `${issuer}/auth`, token_endpoint: `${issuer}/token` },
      ...{ jwks_uri: `${issuer}/jwks`, userinfo_endpoint: `${issuer}/userinfo` },
      id_token_signing_alg_values_supported: ['ES256'],
      ...this.metadata,
    }
  }

  private async redeem(request: IncomingMessage): Promise<object | undefined> {
    const form = Object.fromEntries(new URLSearchParams(await text(request)))
    this.tokenRequests.push({ authorization: request.headers.authorization, form })
    const login = this.logins.get(form.code)
    this.logins.delete(form.code)
    const challenge = createHash('sha256').update(form.code_verifier).digest('base64url')
    if (login?.get('code_challenge') !== challenge) return undefined
    const iat = Math.floor(Date.now() / 1000)
    const standard = { iss: this.issuer, sub: 'id-1', aud: login.get('client_id'), iat, exp: iat + 600 }
    const signed = [{ alg: 'ES256' }, { ...standard, nonce: login.get('nonce'), ...this.claims }]
      .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
      .join('.')
    const signature = sign('sha256', Buffer.from(signed), { key: this.signingKey, dsaEncoding: 'ieee-p1363' })
    return {
      access_token: 'a',
      token_type: 'Bearer',
      id_token: `${signed}.${signature.toString('base64url')}`,
    }
  }
}
