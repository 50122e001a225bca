/** Leaves nothing of a user in the browser when their session ends, in this tab and in the others. */
import { render } from 'preact'
import { useLayoutEffect } from 'preact/hooks'
import type { ConsoleSession } from '../../src/protocol/console/console-api.ts'
import { LOGOUT_COOKIE } from '../../src/protocol/console/logout.ts'
import { consoleSessionRoute } from '../../src/protocol/console/routes.ts'
import { fetchConsoleJson } from './api.ts'

/** A page that does not poll would otherwise stay on the screen after its session has ended. */
export const SESSION_CHECK_INTERVAL_MS = 5000
const LOGOUT_TIMEOUT_MS = 5000
const CHANNEL_NAME = 'netq-session'

let isRestarting = false

/** Reaches every tab of this console, including this one. */
function broadcast(event: 'login' | 'logout'): void {
  const channel = new BroadcastChannel(CHANNEL_NAME)
  channel.postMessage(event)
  channel.close()
}

export function clearStorage(): void {
  localStorage.clear()
  sessionStorage.clear()
}

/**
 * Loads the console again. Only a new document is sure to hold nothing in memory, such as the terminal's
 * history.
 * @param notice shown above the login form
 */
export function restartConsole(url: string, notice?: string): void {
  if (isRestarting) return
  isRestarting = true
  render(null, document.body)
  clearStorage()
  history.replaceState(notice, '', url)
  location.reload()
}

/** Returns the notice of `restartConsole`, once. */
export function takeRestartNotice(): string | undefined {
  const notice: unknown = history.state
  if (typeof notice !== 'string') return undefined
  history.replaceState(null, '')
  return notice
}

/** The browser may keep a page for its Back button, and show it after the session has ended. */
export function discardCachedPages(): void {
  addEventListener('pagehide', ({ persisted }) => persisted && render(null, document.body))
  addEventListener('pageshow', ({ persisted }) => persisted && location.reload())
}

/** Removes what an earlier user has left, also in the tabs that still show that user's pages. */
export function announceLogin(): void {
  clearStorage()
  broadcast('login')
}

export function startLogout(): void {
  // biome-ignore lint/suspicious/noDocumentCookie: the Cookie Store API is asynchronous
  document.cookie = `${LOGOUT_COOKIE}=1; Path=/; Secure; SameSite=Strict`
  broadcast('logout')
}

/** Returns true until the server has confirmed a logout, which deletes the cookie. */
export const isLogoutPending = (): boolean => document.cookie.split('; ').includes(`${LOGOUT_COOKIE}=1`)

/** Ends the session on the servers, and shows the login page. Throws FetchError. */
export async function finishLogout(): Promise<void> {
  // If another tab has finished it, the browser may already have the session of the next user.
  if (isLogoutPending())
    await fetchConsoleJson(consoleSessionRoute.path, { method: 'DELETE' }, LOGOUT_TIMEOUT_MS)
  restartConsole('/')
}

/** Notices when the session ends, or the browser has logged in as another user. */
export function useSessionCheck({ user }: ConsoleSession, onLogout: () => void): void {
  // A layout effect, so that it listens before the button for the logout can be pressed.
  useLayoutEffect(() => {
    // A 401 calls the logout handler. The pages report other failures themselves.
    const check = () =>
      fetchConsoleJson<ConsoleSession>(consoleSessionRoute.path, {}, SESSION_CHECK_INTERVAL_MS).then(
        (current) => current.user !== user && restartConsole('/'),
        () => {},
      )
    // A tab that the browser had frozen may have missed the broadcast.
    const timer = setInterval(() => (isLogoutPending() ? onLogout() : check()), SESSION_CHECK_INTERVAL_MS)
    const channel = new BroadcastChannel(CHANNEL_NAME)
    channel.onmessage = ({ data }) => (data === 'logout' ? onLogout() : check())
    return () => {
      clearInterval(timer)
      channel.close()
    }
  }, [])
}
