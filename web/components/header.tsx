import { useEffect } from 'preact/hooks'
import { countAlerts } from '../../src/protocol/alerts/api-alerts.ts'
import { useSession } from '../lib/api.ts'
import { useLocation } from '../lib/router.ts'
import type { PageEntry, Section } from '../lib/sections.ts'
import { startLogout } from '../lib/session-end.ts'
import { useLiveAlerts } from '../pages/alerts/use-alerts.tsx'
import { SearchButton } from '../pages/search/search-button.tsx'
import { PageLink, StatusIcon } from './common.tsx'
import { Navigation } from './navigation.tsx'
import { TimePicker } from './time-picker.tsx'

interface HeaderProps {
  readonly sections: readonly Section[]
  readonly activePage: PageEntry
}

export function Header({ sections, activePage }: HeaderProps) {
  const { user, role, server } = useSession()
  return (
    <header>
      <div class="header-bar">
        <PageLink to="/overview" class="brand">
          <img src="/icon.svg" alt="" width="24" height="24" />
          <span class="header-wide">netq</span>
        </PageLink>
        <AlertCounter pageTitle={activePage.title} />
        <SearchButton />
        <TimePicker />
        {role !== 'administrator' && (
          <span class="header-role muted" title={`${user} has the role ${role}`}>
            {role}
          </span>
        )}
        <button
          type="button"
          class="plain header-logout"
          onClick={startLogout}
          title={`${user} on ${server}`}
        >
          Log out
        </button>
      </div>
      <Navigation sections={sections} activePage={activePage} />
    </header>
  )
}

/** Always counts the current alerts, so that an operator who is looking at the past notices a new one. */
function AlertCounter({ pageTitle }: { readonly pageTitle: string }) {
  const { server } = useSession()
  const { around } = useLocation()
  const { level, text, label } = countAlerts(useLiveAlerts())
  useEffect(() => {
    document.title = `${text === '0' ? '' : `(${text}) `}${pageTitle} - netq ${server}`
    // The tab of a session that has ended must not keep its last count.
    return () => {
      document.title = `Logged out - netq ${server}`
    }
  }, [text, pageTitle, server])
  return (
    <PageLink to="/alerts" class={`header-alerts ${level}`} isLive>
      <StatusIcon level={level} />
      {around !== undefined && 'Now: '}
      <span class="header-wide">{label}</span>
      <span class="header-narrow" aria-hidden="true">
        {text}
      </span>
    </PageLink>
  )
}
