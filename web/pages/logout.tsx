import { useEffect, useState } from 'preact/hooks'
import { WarningBanner } from '../components/common.tsx'
import { clearStorage, finishLogout } from '../lib/session-end.ts'

const RETRY_INTERVAL_MS = 2000

/** Replaces the console from the click on "Log out" until the server has confirmed the logout. */
export function LogoutPage() {
  const [hasFailed, setFailed] = useState(false)
  useEffect(() => {
    clearStorage()
    const send = () =>
      finishLogout().catch(() => {
        setFailed(true)
        setTimeout(send, RETRY_INTERVAL_MS)
      })
    send()
  }, [])
  const warning = `${location.host} has not confirmed the logout, so your session may still be open on the servers.`
  return (
    <main class="login">
      <section>
        <img src="/icon.svg" alt="" width="40" height="40" />
        <h1>{hasFailed ? 'The logout is not complete' : 'Logging out'}</h1>
        {hasFailed && (
          <>
            <WarningBanner messages={[warning]} />
            <p>
              This browser can no longer use the session. Leave this page open, and it ends the session as
              soon as the server responds.
            </p>
          </>
        )}
      </section>
    </main>
  )
}
