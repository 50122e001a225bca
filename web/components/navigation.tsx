import { useLayoutEffect, useState } from 'preact/hooks'
import { useLocation } from '../lib/router.ts'
import type { PageEntry, Section } from '../lib/sections.ts'
import { useClusterStatus } from '../pages/cluster/cluster-status.ts'
import { PageLink } from './common.tsx'
import { HelpLink } from './help-link.tsx'

/** The members of a cluster rarely change. */
const PEERS_POLL_INTERVAL_MS = 60_000

interface NavigationProps {
  readonly sections: readonly Section[]
  readonly activePage: PageEntry
}

/** A desktop shows the questions, and below them the pages of the current one. A phone has all in a menu. */
export function Navigation({ sections, activePage }: NavigationProps) {
  const { path, visit } = useLocation()
  const [isMenuOpen, setMenuOpen] = useState(false)
  useLayoutEffect(() => setMenuOpen(false), [path, visit])
  // This also lets every page link to the other servers when this one fails.
  const hasSites = useClusterStatus(PEERS_POLL_INTERVAL_MS, PEERS_POLL_INTERVAL_MS).data?.sites !== undefined
  const isListed = (page: PageEntry) =>
    !page.isHidden && (!page.needsSites || hasSites || page === activePage)
  return (
    <nav
      class="navigation"
      aria-label="Pages"
      onKeyDown={({ key }) => key === 'Escape' && setMenuOpen(false)}
    >
      <button
        type="button"
        class="navigation-menu"
        aria-expanded={isMenuOpen}
        onClick={() => setMenuOpen(!isMenuOpen)}
      >
        <svg viewBox="0 0 16 16" aria-hidden="true">
          <path d="M2 4h12M2 8h12M2 12h12" />
        </svg>
        Menu
      </button>
      <ul class="navigation-questions">
        {sections.map(({ question, pages }) => (
          <li key={question} aria-current={pages.includes(activePage) || undefined}>
            <PageLink to={pages[0]!.path}>{question}</PageLink>
            <ul class="navigation-pages">
              {pages.filter(isListed).map((page) => (
                <li key={page.path}>
                  <PageLink to={page.path} current={page === activePage}>
                    {page.title}
                  </PageLink>
                </li>
              ))}
            </ul>
          </li>
        ))}
      </ul>
      <HelpLink path={path.startsWith(`${activePage.path}/`) ? path : activePage.path} />
    </nav>
  )
}
