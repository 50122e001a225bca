import type { ClientAuth, Configuration, ServerMetadata } from 'openid-client'
import { errorMessage } from '../../../base/platform/log.ts'
import { toPrintable } from '../../../base/text/format/table.ts'
import { isConfidentialUrl, type SsoOptions } from '../../../settings/sso/schema.ts'
import { type ClaimSets, hasGroupOverage, readGroups, readName } from './identity.ts'
import type { PendingSsoLogin } from './pending-login.ts'
import { createProviderFetch } from './provider-fetch.ts'
import { SsoRefusal } from './refusal.ts'

/* The code flow with the provider. Every exported function rejects only with SsoRefusal. */

/** Loaded on first use, because most clusters never need it. */
const loadOidc = () => import('openid-client')

const MAX_PROBLEM_CHARS = 300

/** Checks that logins can work with this provider, as far as that shows without a user. */
export const checkProvider = (options: SsoOptions): Promise<void> =>
  withRefusal(options, async () => {
    const oidc = await loadOidc()
    const config = await discover(options)
    // Most providers authenticate the client before they look at the code.
    const grant = {
      code: 'netq-client-test',
      redirect_uri: 'https://netq.invalid/',
      code_verifier: oidc.randomPKCECodeVerifier(),
    }
    await oidc.genericGrantRequest(config, 'authorization_code', grant).catch((error: OidcError) => {
      if (error.error === 'invalid_client' && options.secret !== undefined) throw error
    })
  })

/** Returns the URL of the provider's login page. */
export const buildLoginUrl = (options: SsoOptions, login: PendingSsoLogin): Promise<string> =>
  withRefusal(options, async () => {
    const oidc = await loadOidc()
    return oidc.buildAuthorizationUrl(await discover(options), {
      redirect_uri: login.redirectUri,
      scope: [...new Set(['openid', ...options.scopes])].join(' '),
      state: login.state,
      nonce: login.nonce,
      code_challenge: await oidc.calculatePKCECodeChallenge(login.verifier),
      code_challenge_method: 'S256',
    }).href
  })

/**
 * Redeems the code. Returns the claims of the ID token, and the user info if they lack the groups or a name.
 * @param query what the provider appended to the redirect URI
 */
export const fetchClaims = (options: SsoOptions, login: PendingSsoLogin, query: string): Promise<ClaimSets> =>
  withRefusal(options, async () => {
    const oidc = await loadOidc()
    const config = await discover(options)
    const url = Object.assign(new URL(login.redirectUri), { search: query })
    const tokens = await oidc.authorizationCodeGrant(config, url, {
      pkceCodeVerifier: login.verifier,
      expectedState: login.state,
      expectedNonce: login.nonce,
      idTokenExpected: true,
    })
    const claims = tokens.claims()!
    const hasGroups = readGroups(claims, options) !== undefined || hasGroupOverage(claims, options)
    const isComplete = hasGroups && readName(claims, options) !== undefined
    if (isComplete || config.serverMetadata().userinfo_endpoint === undefined) return [claims]
    const userInfo = await oidc.fetchUserInfo(config, tokens.access_token, claims.sub).catch((error) => {
      // The subject can stand in for a name.
      if (!hasGroups) throw error
    })
    return userInfo ? [claims, userInfo] : [claims]
  })

/** The path of an Entra ID tenant's discovery document, in each of Microsoft's clouds. */
const ENTRA_DISCOVERY =
  /\/[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}\/v2\.0\/\.well-known\/openid-configuration$/i

/** Entra ID lists an application's own signing key only if the discovery names the application. */
export const addEntraAppId = (url: string, clientId: string): string =>
  ENTRA_DISCOVERY.test(url) ? `${url}?appid=${encodeURIComponent(clientId)}` : url

/** Not cached: a provider that is down then shows on the login page, and new signing keys apply at once. */
async function discover(options: SsoOptions): Promise<Configuration> {
  const oidc = await loadOidc()
  const issuer = new URL(options.issuer)
  const authenticate: ClientAuth = (server, client, body, headers) => {
    const method = selectAuthMethod(options, server)
    if (method === 'basic') return headers.set('authorization', formatBasicAuth(options))
    const send = method === 'post' ? oidc.ClientSecretPost(options.secret) : oidc.None()
    return send(server, client, body, headers)
  }
  const fetchFromProvider = createProviderFetch(options.ca)
  const config = await oidc
    .discovery(issuer, options.clientId, undefined, authenticate, {
      [oidc.customFetch]: (url, init) => fetchFromProvider(addEntraAppId(url, options.clientId), init),
      execute: [
        oidc.enableNonRepudiationChecks,
        ...(issuer.protocol === 'http:' ? [oidc.allowInsecureRequests] : []),
      ],
    })
    .catch((error: Error) => {
      if (!(error.cause instanceof Response)) throw error
      const url = `${issuer.href.replace(/\/$/, '')}/.well-known/openid-configuration`
      throw new Error(`${describeFailure(error)} for ${url}; check the path of the issuer`)
    })
  const server = config.serverMetadata()
  // The library accepts Entra ID's issuer for all tenants, whose users anyone can create.
  if (URL.parse(server.issuer)?.href !== issuer.href) throw new Error(describeOtherIssuer(server.issuer))
  for (const name of ['authorization_endpoint', 'token_endpoint', 'jwks_uri'] as const) {
    const url = URL.parse(String(server[name]))
    if (!url || !isConfidentialUrl(url)) throw new Error(`its ${name} is missing or does not use https://`)
  }
  if (server.code_challenge_methods_supported?.includes('S256') === false)
    throw new Error('it does not support PKCE with S256')
  if (server.id_token_signing_alg_values_supported?.every((name) => /^(HS|none)/.test(name)))
    throw new Error('it signs ID tokens only with the client secret, or not at all; give it a signing key')
  selectAuthMethod(options, server)
  return config
}

const describeOtherIssuer = (issuer: unknown) =>
  `it calls itself ${issuer}, which is not the configured issuer`

function selectAuthMethod({ auth }: SsoOptions, server: ServerMetadata): NonNullable<SsoOptions['auth']> {
  const offered = server.token_endpoint_auth_methods_supported ?? ['client_secret_basic']
  const method = auth ?? (['basic', 'post'] as const).find((one) => offered.includes(`client_secret_${one}`))
  if (!method) throw new Error('it accepts neither client_secret_basic nor client_secret_post')
  return method
}

/** The library also escapes `-`, `_` and `.`, which fails with the providers that do not unescape. */
function formatBasicAuth({ clientId, secret = '' }: SsoOptions): string {
  return `Basic ${btoa(`${encodeURIComponent(clientId)}:${encodeURIComponent(secret)}`)}`
}

async function withRefusal<T>({ issuer, secret }: SsoOptions, run: () => Promise<T>): Promise<T> {
  try {
    return await run()
  } catch (error) {
    const refusal = [error, (error as Error).cause].find((one) => one instanceof SsoRefusal)
    const problem = refusal?.message ?? `${new URL(issuer).host}: ${describeFailure(error as OidcError)}`
    // A provider's error may quote the request.
    const safe = toPrintable(secret ? problem.replaceAll(secret, '(hidden)') : problem)
    throw new SsoRefusal('sso-provider', `the identity provider ${safe.slice(0, MAX_PROBLEM_CHARS)}`)
  }
}

interface OidcError extends Error {
  readonly code?: string
  /** The provider's own error code and text. */
  readonly error?: string
  readonly error_description?: string
}

function describeFailure({ code, error, error_description: description, cause, message }: OidcError): string {
  if (code === 'OAUTH_JWT_TIMESTAMP_CHECK_FAILED')
    return `${errorMessage(cause)}; compare its clock with this server's`
  const cure = error === 'invalid_client' ? '; check the client ID, its secret and `auth`' : ''
  if (error !== undefined) return `it answered ${error}${description ? ` (${description})` : ''}${cure}`
  if (/JWS algorithm|JW[ST] "alg"/.test(errorMessage(cause)))
    return `${errorMessage(cause)}; set the client to sign its ID tokens with RS256 or ES256`
  if (cause instanceof Response) return `${message} (HTTP ${cause.status})`
  // A parser's message would quote the response, which may hold tokens.
  if (cause instanceof Error && !(cause instanceof SyntaxError)) return errorMessage(cause)
  const { attribute, body } = (cause ?? {}) as { attribute?: string; body?: { issuer?: unknown } }
  return attribute === 'issuer' ? describeOtherIssuer(body?.issuer) : message
}
