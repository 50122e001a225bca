import type { ConsoleSession, SsoSession, SsoStartRequest } from '../../src/protocol/console/console-api.ts'
import { consoleSsoFinishRoute, consoleSsoStartRoute } from '../../src/protocol/console/routes.ts'
import { fetchConsoleJson } from './api.ts'

/** Keeps the page of this tab through a login that fails. */
const RETURN_STORAGE_KEY = 'netq-sso-return'

const post = <T>(path: string, body: object) =>
  fetchConsoleJson<T>(path, { method: 'POST', body: JSON.stringify(body) })

/** Leaves for the identity provider's login page. Throws FetchError. */
export async function startSso(): Promise<void> {
  const request: SsoStartRequest = { origin: location.origin, returnTo: location.pathname + location.search }
  sessionStorage.setItem(RETURN_STORAGE_KEY, location.href)
  location.assign((await post<{ url: string }>(consoleSsoStartRoute.path, request)).url)
}

/** Passes the provider's response on, and selects the page where the login began. Throws FetchError. */
export async function finishSso(): Promise<ConsoleSession> {
  const query = location.search
  // The code must not stay in the browser's history.
  history.replaceState(null, '', sessionStorage.getItem(RETURN_STORAGE_KEY) ?? '/')
  const { returnTo, ...session } = await post<SsoSession>(consoleSsoFinishRoute.path, { query })
  history.replaceState(null, '', returnTo)
  return session
}
