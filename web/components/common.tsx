import type { ComponentChildren } from 'preact'
import { useRef } from 'preact/hooks'
import { formatEndpoint } from '../../src/base/text/net/endpoint.ts'
import { type Message, toMessages } from '../lib/notes.ts'
import { buildUrl, navigate } from '../lib/router.ts'
import { useTimeZone } from '../lib/time.ts'
import { useFirstMentions } from '../lib/use-first-mentions.ts'

const PEERS_STORAGE_KEY = 'netq-other-servers'

/** Stores the peer addresses in the browser, because they are needed when this server is unreachable. */
export function rememberPeerServers(servers: readonly string[]): void {
  localStorage.setItem(PEERS_STORAGE_KEY, servers.join(' '))
}

/** Shows why this server is unavailable, with links to the same page on its peers. */
export function OfflineBanner({ reason }: { readonly reason: string }) {
  const peers = localStorage.getItem(PEERS_STORAGE_KEY)?.split(' ').filter(Boolean) ?? []
  const { port, pathname, search } = location
  return (
    <>
      <WarningBanner messages={[reason]} level="bad" />
      {peers.map((server) => (
        <p key={server}>
          <a href={`https://${formatEndpoint(server, port)}${pathname}${search}`}>
            Open this page on {server}
          </a>
        </p>
      ))}
    </>
  )
}

/** Each level has its own icon and label, so that color is never the only cue. */
export type StatusLevel = 'good' | 'warning' | 'bad' | 'unknown' | 'unused'

const ICON_PATHS: Readonly<Record<StatusLevel, string>> = {
  good: 'M4.5 8.3 7 10.800l4.5-5',
  warning: 'M8 4.500v4m0 2.900v.1',
  bad: 'M5.5 5.500l5 5m0-5l-5 5',
  unknown: 'M6.2 6.300a1.9 1.9 0 1 1 2.6 1.800q-.8.3-.8 1.100m0 2v.1',
  unused: 'M5 8h6',
}

export function StatusIcon({ level }: { readonly level: StatusLevel }) {
  return (
    <svg class={`status-icon ${level}`} viewBox="0 0 16 16" aria-hidden="true">
      <circle cx="8" cy="8" r="7" />
      <path d={ICON_PATHS[level]} />
    </svg>
  )
}

/** A status icon with a label. */
export function StatusBadge({
  level,
  children,
}: {
  readonly level: StatusLevel
  readonly children: ComponentChildren
}) {
  return (
    <span class={`state ${level}`}>
      <StatusIcon level={level} />
      <span>{children}</span>
    </span>
  )
}

/**
 * Shows warnings or errors above the data that they affect, except for those shown further up the page. Notes
 * that only explain the data are plain text.
 */
export function WarningBanner({
  messages,
  level,
}: {
  readonly messages: readonly string[]
  readonly level?: StatusLevel
}) {
  const element = useRef<HTMLDivElement>(null)
  const shown = useFirstMentions(element, toMessages(messages, useTimeZone()))
  if (messages.length === 0) return null
  const isWarning = shown.some(({ isRemark }) => !isRemark)
  // A section that failed must not look merely empty.
  const isRepeatedError = shown.length === 0 && level === 'bad'
  const toParagraph = ({ key, text, isRemark }: Message) => (
    <p key={key} class={isRemark ? 'remarks' : undefined}>
      {text}
    </p>
  )
  return (
    <div
      ref={element}
      class={isWarning ? `warnings ${level ?? 'warning'}` : 'remarks'}
      role="status"
      hidden={shown.length === 0 && !isRepeatedError}
    >
      {isRepeatedError ? <p>Not available: see the error above.</p> : shown.map(toParagraph)}
    </div>
  )
}

/** Fades in after a short delay, so that fast responses do not cause flicker. */
export function LoadingIndicator() {
  return (
    <p class="muted loading" role="status">
      Loading
    </p>
  )
}

interface LinkProps {
  readonly to: string
  readonly children: ComponentChildren
  readonly current?: boolean
  readonly class?: string
  readonly title?: string
  /** Leads to the current state, whatever time is selected. */
  readonly isLive?: boolean
}

/** A link that navigates without a page load and keeps the selected time. */
export function PageLink({ to, children, current = false, class: name, title, isLive = false }: LinkProps) {
  const url = isLive || to.includes('?') ? to : buildUrl(to)
  return (
    <a
      href={url}
      class={name}
      title={title}
      aria-current={current ? 'page' : undefined}
      onClick={(event) => {
        // Let the browser handle clicks that open a new tab or window.
        if (event.ctrlKey || event.metaKey || event.shiftKey || event.button !== 0) return
        event.preventDefault()
        navigate(url)
        scrollTo(0, 0)
      }}
    >
      {children}
    </a>
  )
}

/** Links a hostname to its node page. */
export function HostLink({ name }: { readonly name: string }) {
  return <PageLink to={buildUrl('/node', { hostname: name })}>{name}</PageLink>
}
