import { useState } from 'preact/hooks'
import type { ConsoleSession } from '../../src/model/protocol/console-api.ts'
import { WarningBanner } from '../components/common.tsx'
import { type FetchError, fetchConsoleJson } from '../lib/api.ts'

/** Logs in with a system account of the server. */
export function LoginPage({ onLogin }: { readonly onLogin: (session: ConsoleSession) => void }) {
  const [errorMessage, setErrorMessage] = useState<string>()
  const [busy, setBusy] = useState(false)
  const logIn = async (event: SubmitEvent) => {
    event.preventDefault()
    const form = event.currentTarget as HTMLFormElement
    const { user, password } = Object.fromEntries(new FormData(form))
    setBusy(true)
    try {
      onLogin(
        await fetchConsoleJson('/console/session', {
          method: 'POST',
          body: JSON.stringify({ user, password }),
        }),
      )
    } catch (error) {
      setErrorMessage((error as FetchError).message)
      setBusy(false)
      form.querySelector<HTMLInputElement>('[name=password]')?.select()
    }
  }
  return (
    <main class="login">
      <form onSubmit={logIn}>
        <img src="/icon.svg" alt="" width="40" height="40" />
        <h1>netq</h1>
        <p class="muted">Log in with your account on {location.hostname}</p>
        <label>
          User
          <input name="user" autocomplete="username" autocapitalize="none" spellcheck={false} required />
        </label>
        <label>
          Password
          <input name="password" type="password" autocomplete="current-password" required />
        </label>
        <button type="submit" class="primary" disabled={busy}>
          {busy ? 'Logging in' : 'Log in'}
        </button>
        <WarningBanner messages={errorMessage === undefined ? [] : [errorMessage]} level="bad" />
      </form>
    </main>
  )
}
