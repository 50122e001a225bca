import { useEffect, useRef, useState } from 'preact/hooks'
import type { ConsoleSession, LoginDialog } from '../../src/model/protocol/console-api.ts'
import { WarningBanner } from '../components/common.tsx'
import { type FetchError, fetchConsoleJson } from '../lib/api.ts'

interface LoginState extends LoginDialog {
  readonly error?: string
  /** Set if the login has succeeded with messages, which the user should read first. */
  readonly session?: ConsoleSession
}

interface LoginPageProps {
  /** Why the previous session ended. */
  readonly notice: string | undefined
  readonly onLogin: (session: ConsoleSession) => void
}

/** Logs in with a system account of the server, and passes on PAM's further prompts and its messages. */
export function LoginPage({ notice, onLogin }: LoginPageProps) {
  const [state, setState] = useState<LoginState>()
  const [userName, setUserName] = useState('')
  const [busy, setBusy] = useState(false)
  const form = useRef<HTMLFormElement>(null)
  const { prompt, messages = [], error, session } = state ?? {}
  useEffect(() => {
    if (state) form.current?.querySelector<HTMLInputElement>('[name=answer], [name=password]')?.select()
  }, [state])
  const submit = async (event: SubmitEvent) => {
    event.preventDefault()
    if (session) return onLogin(session)
    const { user, password, answer } = Object.fromEntries(new FormData(form.current!))
    const body = JSON.stringify(prompt ? { conversation: prompt.conversation, answer } : { user, password })
    setBusy(true)
    try {
      const init = { method: 'POST', body }
      const { messages, ...session } = await fetchConsoleJson<ConsoleSession & LoginDialog>(
        '/console/session',
        init,
      )
      if (messages) setState({ messages, session })
      else onLogin(session)
    } catch (error) {
      const { message, status, facts } = error as FetchError
      const dialog: LoginDialog = facts ?? {}
      // A rate-limited answer has not reached PAM, so the prompt is still open.
      if (status === 429 && prompt) setState({ prompt, error: message })
      else setState(dialog.prompt ? dialog : { ...dialog, error: message })
    }
    setBusy(false)
  }
  const listTexts = (isError: boolean) =>
    messages.filter((message) => message.isError === isError).map(({ text }) => text)
  return (
    <main class="login">
      <form ref={form} onSubmit={submit}>
        <img src="/icon.svg" alt="" width="40" height="40" />
        <h1>netq</h1>
        <p class="muted">
          {prompt || session ? `${userName} on` : 'Log in with your account on'} {location.hostname}
        </p>
        <WarningBanner messages={state === undefined && notice !== undefined ? [notice] : listTexts(false)} />
        {prompt && (
          <label key={prompt.conversation}>
            {prompt.text || 'Response'}
            <input
              name="answer"
              {...(prompt.echo ? { type: 'text' } : { type: 'password' })}
              autocomplete="one-time-code"
              autocapitalize="none"
              spellcheck={false}
            />
          </label>
        )}
        {!prompt && !session && (
          <>
            <label>
              User
              <input
                name="user"
                value={userName}
                onInput={(event) => setUserName(event.currentTarget.value)}
                autocomplete="username"
                autocapitalize="none"
                spellcheck={false}
                required
              />
            </label>
            <label>
              Password
              <input name="password" type="password" autocomplete="current-password" required />
            </label>
          </>
        )}
        <button type="submit" class="primary" disabled={busy}>
          {busy ? 'Logging in' : prompt || session ? 'Continue' : 'Log in'}
        </button>
        {prompt && (
          <button type="button" disabled={busy} onClick={() => setState({})}>
            Start again
          </button>
        )}
        <WarningBanner messages={[...listTexts(true), ...(error === undefined ? [] : [error])]} level="bad" />
      </form>
    </main>
  )
}
