import { type FunctionComponent, render } from 'preact'
import { useEffect, useErrorBoundary, useState } from 'preact/hooks'
import type { ConsoleSession } from '../src/model/protocol/console.ts'
import { formatAge } from '../src/text/format/duration.ts'
import { Link, Notes, Waiting } from './components/common.tsx'
import { Unanswered } from './components/offline-banner.tsx'
import { Moment } from './components/time-picker.tsx'
import { ageOfAnswers, ask, type Refusal, whenLoggedOut } from './lib/api.ts'
import { useRegistry } from './lib/openapi.ts'
import { go, useAddress } from './lib/router.ts'
import { Session } from './lib/session.ts'
import { Cluster } from './pages/cluster/cluster.tsx'
import { Compare } from './pages/compare.tsx'
import { Events } from './pages/events.tsx'
import { LogIn } from './pages/login.tsx'
import { NodePage } from './pages/node/node.tsx'
import { Network } from './pages/tables.tsx'
import { Terminal } from './pages/terminal.tsx'
import { Topology } from './pages/topology/topology.tsx'
import { Trace } from './pages/trace/trace.tsx'
import { Validation } from './pages/validation/validation.tsx'

/** A page that is made of the questions that the server answers; or why the server does not say them. */
const withQuestions = (Page: FunctionComponent) =>
  function Asking() {
    const { isKnown, refusal } = useRegistry()
    return isKnown ? <Page /> : refusal ? <Unanswered why={refusal.message} /> : <Waiting />
  }

const PAGES = [
  // These two ask again by themselves.
  { path: '/cluster', title: 'Cluster', Page: Cluster, isLive: true },
  { path: '/topology', title: 'Topology', Page: Topology, isLive: true },
  { path: '/network', title: 'Network', Page: withQuestions(Network) },
  { path: '/validation', title: 'Validation', Page: withQuestions(Validation) },
  { path: '/events', title: 'Events', Page: withQuestions(Events) },
  { path: '/trace', title: 'Trace', Page: Trace },
  { path: '/compare', title: 'Compare', Page: withQuestions(Compare) },
  { path: '/terminal', title: 'Terminal', Page: Terminal },
  // To which the names of hosts lead.
  { path: '/node', title: 'Node', Page: withQuestions(NodePage), isHidden: true },
]

function Console() {
  // Undefined: not known yet; null: nobody.
  const [session, setSession] = useState<ConsoleSession | null>()
  const [problem, setProblem] = useState<string>()
  useEffect(() => {
    whenLoggedOut(() => setSession(null))
    ask<ConsoleSession>('/console/session').then(setSession, (refusal: Refusal) => {
      if (refusal.status !== 401) setProblem(refusal.message)
    })
  }, [])
  if (session === null) return <LogIn then={setSession} />
  if (session) return <Pages session={session} />
  return <main>{problem !== undefined && <Unanswered why={problem} />}</main>
}

function Pages({ session }: { readonly session: ConsoleSession }) {
  const { path } = useAddress()
  const shown = PAGES.find((page) => path.startsWith(page.path)) ?? PAGES[0]!
  useEffect(() => {
    document.title = `${shown.title} - netq ${session.server}`
  }, [shown, session])
  const logOut = () => ask('/console/session', { method: 'DELETE' }).finally(() => location.assign('/'))
  return (
    <Session.Provider value={session}>
      <header>
        <Link to="/cluster" class="brand">
          <img src="/icon.svg" alt="" width="24" height="24" />
          netq
        </Link>
        <nav aria-label="Pages">
          {PAGES.filter(({ isHidden }) => !isHidden).map((page) => (
            <Link key={page.path} to={page.path} current={page === shown}>
              {page.title}
            </Link>
          ))}
        </nav>
        <Moment />
        <button type="button" class="plain" onClick={logOut} title={`${session.user} on ${session.server}`}>
          Log out
        </button>
      </header>
      <main>
        <Shown key={shown.path} page={shown} />
        {!shown.isLive && <Age />}
      </main>
    </Session.Provider>
  )
}

/** From this age on it is told, in milliseconds: nobody is to take it for how it is now. */
const OLD_MS = 15_000

/** How old is what the page shows, where that is so; press it, and all is asked for again. */
function Age() {
  const { around } = useAddress()
  const [age, setAge] = useState(0)
  useEffect(() => {
    const clock = setInterval(() => setAge(ageOfAnswers() ?? 0), 1000)
    return () => clearInterval(clock)
  }, [])
  // What was does not change.
  if (around !== undefined || age < OLD_MS) return null
  const again = () => {
    setAge(0)
    go(location.pathname + location.search)
  }
  return (
    <button type="button" class="age" onClick={again}>
      As of {formatAge(age)} ago: ask again
    </button>
  )
}

/** A page, or that it has a fault: it would say for ever that it waits. */
function Shown({ page }: { readonly page: (typeof PAGES)[number] }) {
  const [fault] = useErrorBoundary((error) => reportError(error))
  if (fault === undefined) return <page.Page />
  const what = `This page has a fault (${fault}). What it shows can be asked for in the terminal: netq help`
  return <Notes notes={[what]} grade="bad" />
}

render(<Console />, document.body)
