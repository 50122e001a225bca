import { useEffect, useRef, useState } from 'preact/hooks'
import type {
  ConsoleLoginMethods,
  ConsoleSession,
  LoginDialog,
} from '../../src/protocol/console/console-api.ts'
import { consoleLoginMethodsRoute, consoleSessionRoute } from '../../src/protocol/console/routes.ts'
import { WarningBanner } from '../components/common.tsx'
import { HelpLink } from '../components/help-link.tsx'
import { type FetchError, fetchConsoleJson } from '../lib/api.ts'
import { startSso } from '../lib/sso.ts'

interface LoginState extends LoginDialog {
  readonly error?: string
  /** Set if the login has succeeded with messages, which the user should read first. */
  readonly session?: ConsoleSession
}

interface LoginPageProps {
  /** Why the previous session ended, or single sign-on failed. */
  readonly notice: string | undefined
  readonly onLogin: (session: ConsoleSession) => void
}

/** Logs in by single sign-on, or with an account of the server, passing on PAM's prompts and messages. */
export function LoginPage({ notice, onLogin }: LoginPageProps) {
  const [state, setState] = useState<LoginState>()
  const [userName, setUserName] = useState('')
  const [busy, setBusy] = useState(false)
  const form = useRef<HTMLFormElement>(null)
  const { prompt, messages = [], error, session } = state ?? {}
  useEffect(() => {
    if (state) form.current?.querySelector<HTMLInputElement>('[name=answer], [name=password]')?.select()
  }, [state])
  const hasSso = useSsoAvailability()
  const [isLeaving, setLeaving] = useState(false)
  const leaveForProvider = async () => {
    setLeaving(true)
    await startSso().catch(({ message }: FetchError) => setState({ error: message }))
    setLeaving(false)
  }
  const offersSso = hasSso && !prompt && !session
  const greeting = offersSso ? 'Log in to' : 'Log in with your account on'
  const submit = async (event: SubmitEvent) => {
    event.preventDefault()
    if (session) return onLogin(session)
    const { user, password, answer } = Object.fromEntries(new FormData(form.current!))
    const body = JSON.stringify(prompt ? { conversation: prompt.conversation, answer } : { user, password })
    setBusy(true)
    try {
      const init = { method: 'POST', body }
      const { messages, ...session } = await fetchConsoleJson<ConsoleSession & LoginDialog>(
        consoleSessionRoute.path,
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
          {prompt || session ? `${userName} on` : greeting} {location.hostname}
        </p>
        <WarningBanner messages={state === undefined && notice !== undefined ? [notice] : listTexts(false)} />
        {offersSso && (
          <>
            <button type="button" class="primary" disabled={isLeaving} onClick={leaveForProvider}>
              Use single sign-on
            </button>
            <p class="muted login-divider">Or use an account of this server:</p>
          </>
        )}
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
        <button type="submit" class={offersSso ? undefined : 'primary'} disabled={busy}>
          {busy ? 'Logging in' : prompt || session ? 'Continue' : 'Log in'}
        </button>
        {prompt && (
          <button type="button" disabled={busy} onClick={() => setState({})}>
            Start again
          </button>
        )}
        <WarningBanner messages={[...listTexts(true), ...(error === undefined ? [] : [error])]} level="bad" />
        <HelpLink path="/login" />
      </form>
    </main>
  )
}

const METHODS_RETRY_MS = 3000

/** Keeps asking a server that cannot tell yet. The password form does not wait for it. */
function useSsoAvailability(): boolean {
  const [hasSso, setHasSso] = useState(false)
  useEffect(() => {
    const load = () =>
      fetchConsoleJson<ConsoleLoginMethods>(consoleLoginMethodsRoute.path).then(
        ({ sso }) => {
          clearInterval(timer)
          setHasSso(sso)
        },
        () => {},
      )
    const timer = setInterval(load, METHODS_RETRY_MS)
    load()
    return () => clearInterval(timer)
  }, [])
  return hasSso
}
