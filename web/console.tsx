import { type FunctionComponent, render } from 'preact'
import { useEffect, useErrorBoundary, useLayoutEffect, useState } from 'preact/hooks'
import { type ConsoleSession, SSO_CALLBACK_PATH } from '../src/protocol/console/console-api.ts'
import { consoleSessionRoute } from '../src/protocol/console/routes.ts'
import { LoadingIndicator, OfflineBanner, WarningBanner } from './components/common.tsx'
import { Header } from './components/header.tsx'
import { TimeScope } from './components/time-scope.tsx'
import { type FetchError, fetchConsoleJson, SessionContext, setLogoutHandler } from './lib/api.ts'
import { useQueryCatalog } from './lib/query-catalog.ts'
import { useLocation } from './lib/router.ts'
import { findPage, type PageEntry, type Section } from './lib/sections.ts'
import {
  announceLogin,
  clearStorage,
  discardCachedPages,
  isLogoutPending,
  restartConsole,
  SESSION_CHECK_INTERVAL_MS,
  takeRestartNotice,
  useSessionCheck,
} from './lib/session-end.ts'
import { finishSso } from './lib/sso.ts'
import { AlertsPage } from './pages/alerts/alerts.tsx'
import { LiveAlertsProvider } from './pages/alerts/use-alerts.tsx'
import { ClusterPage } from './pages/cluster/cluster.tsx'
import { LoginPage } from './pages/login.tsx'
import { LogoutPage } from './pages/logout.tsx'
import { OverviewPage } from './pages/overview/overview.tsx'

/** Renders a page once the query catalog has loaded, or shows why it could not be loaded. */
const withQueryCatalog = (Page: FunctionComponent) =>
  function CatalogLoader() {
    const { isLoaded, error } = useQueryCatalog()
    return isLoaded ? <Page /> : error ? <OfflineBanner reason={error.message} /> : <LoadingIndicator />
  }

type DeferredPages = typeof import('./pages/deferred.ts')
let deferredPages: DeferredPages | undefined

/** Renders a page once its code has loaded. A browser remembers a failed import, so only a reload helps. */
const defer = (name: keyof DeferredPages) =>
  function PageLoader() {
    const [pages, setPages] = useState(deferredPages)
    const [hasFailed, setFailed] = useState(false)
    useEffect(() => {
      import('./pages/deferred.ts').then(
        (loaded) => {
          deferredPages = loaded
          setPages(loaded)
        },
        () => setFailed(true),
      )
    }, [])
    const Page = pages?.[name]
    if (Page) return <Page />
    const reason = `This page could not be loaded from ${location.host}. Reload it to try again.`
    return hasFailed ? <OfflineBanner reason={reason} /> : <LoadingIndicator />
  }

const TablesPage = withQueryCatalog(defer('NetworkTablesPage'))

interface ConsolePage extends PageEntry {
  readonly Page: FunctionComponent
}

/** Each question opens its first page. An unknown path shows the very first page. */
const SECTIONS: readonly Section<ConsolePage>[] = [
  {
    question: 'Is it healthy?',
    pages: [
      { path: '/overview', title: 'Overview', Page: OverviewPage },
      { path: '/validation', title: 'Validation', Page: withQueryCatalog(defer('ValidationPage')) },
      { path: '/sites', title: 'Sites', Page: defer('SitesPage'), needsSites: true },
    ],
  },
  {
    question: 'What is wrong?',
    pages: [
      { path: '/alerts', title: 'Alerts', Page: AlertsPage },
      { path: '/outages', title: 'Outages', Page: defer('OutagesPage') },
    ],
  },
  {
    question: 'What is there?',
    pages: [
      { path: '/nodes', title: 'Nodes', Page: defer('NodesPage') },
      { path: '/topology', title: 'Topology', Page: defer('TopologyPage') },
      { path: '/network', title: 'Tables', Page: TablesPage },
      {
        path: '/node',
        title: 'Node',
        Page: withQueryCatalog(defer('NodePage')),
        isHidden: true,
      },
      { path: '/impact', title: 'Impact', Page: defer('ImpactPage'), isHidden: true },
      { path: '/search', title: 'Search', Page: defer('SearchPage'), isHidden: true },
    ],
  },
  {
    question: 'Can A reach B?',
    pages: [
      { path: '/trace', title: 'Trace', Page: defer('TracePage') },
      { path: '/network/flows', title: 'Flows', Page: TablesPage },
    ],
  },
  {
    question: 'What changed?',
    pages: [
      { path: '/events', title: 'Events', Page: defer('EventsPage') },
      { path: '/compare', title: 'Compare', Page: defer('CompareTimesPage') },
      { path: '/changes', title: 'Planned changes', Page: defer('ChangesPage') },
    ],
  },
  {
    question: 'How is it set up?',
    pages: [
      { path: '/settings', title: 'Settings', Page: defer('SettingsPage') },
      { path: '/cluster', title: 'Cluster', Page: ClusterPage },
      { path: '/terminal', title: 'Terminal', Page: defer('TerminalPage') },
    ],
  },
]

function Console() {
  // Undefined while loading; null if logged out.
  const [session, setSession] = useState<ConsoleSession | null>()
  const [errorMessage, setErrorMessage] = useState<string>()
  const [endReason, setEndReason] = useState(takeRestartNotice)
  const [isLoggingOut, setLoggingOut] = useState(isLogoutPending)
  const onLogin = (opened: ConsoleSession) => {
    announceLogin()
    setSession(opened)
  }
  useLayoutEffect(() => {
    setLogoutHandler((reason) => {
      if (isLoggingOut) return
      // The server knows no reason after a rotation of the cluster key.
      if (session) return restartConsole(location.href, reason ?? 'Your session has ended. Log in again.')
      clearStorage()
      setEndReason((shown) => reason ?? shown)
      setSession(null)
    })
  }, [session, isLoggingOut])
  useEffect(() => {
    if (isLoggingOut) return
    if (endReason !== undefined) document.title = 'Logged out - netq'
    const load = () =>
      fetchConsoleJson<ConsoleSession>(consoleSessionRoute.path).then(setSession, (error: FetchError) => {
        if (error.status === 401) return
        setErrorMessage(error.message)
        setTimeout(load, SESSION_CHECK_INTERVAL_MS)
      })
    if (location.pathname !== SSO_CALLBACK_PATH) return void load()
    // After a failure, an earlier session may still be valid, as when the user goes back in the history.
    finishSso().then(onLogin, (error: FetchError) => {
      // The end of an old session must not hide why this login failed.
      load().then(() => setEndReason(error.message))
    })
  }, [])
  if (isLoggingOut) return <LogoutPage />
  if (session === null) return <LoginPage notice={endReason} onLogin={onLogin} />
  if (session) return <Shell session={session} onLogout={() => setLoggingOut(true)} />
  return <main>{errorMessage !== undefined && <OfflineBanner reason={errorMessage} />}</main>
}

interface ShellProps {
  readonly session: ConsoleSession
  readonly onLogout: () => void
}

function Shell({ session, onLogout }: ShellProps) {
  const { path } = useLocation()
  const activePage = findPage(SECTIONS, path)
  useSessionCheck(session, onLogout)
  return (
    <SessionContext.Provider value={session}>
      <LiveAlertsProvider>
        {session.notice && (
          <aside class="console-notice" aria-label="Notice">
            {session.notice}
          </aside>
        )}
        <Header sections={SECTIONS} activePage={activePage} />
        <TimeScope>
          <main>
            <PageBoundary key={activePage.path} page={activePage} />
          </main>
        </TimeScope>
      </LiveAlertsProvider>
    </SessionContext.Provider>
  )
}

/** An error boundary. Without it, a page that throws would appear to load forever. */
function PageBoundary({ page }: { readonly page: ConsolePage }) {
  const [renderError, reset] = useErrorBoundary((error) => reportError(error))
  // Another alert, node or table of the same page may well render.
  const { visit, path, search } = useLocation()
  useEffect(() => reset, [visit, path, String(search)])
  if (renderError === undefined) return <page.Page />
  const message = `This page failed to render (${renderError}). The same data is available from the CLI; see: netq help`
  return <WarningBanner messages={[message]} level="bad" />
}

discardCachedPages()
render(<Console />, document.body)
