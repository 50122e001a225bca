import { WarningBanner } from './common.tsx'

const PEERS_STORAGE_KEY = 'netq-other-servers'

/** Keeps in the browser who the other servers are: when that is needed, this one cannot say it. */
export function rememberPeerServers(servers: readonly string[]): void {
  localStorage.setItem(PEERS_STORAGE_KEY, servers.join(' '))
}

/** Why this server cannot show a page, and where else it is. */
export function OfflineBanner({ reason }: { readonly reason: string }) {
  const others = localStorage.getItem(PEERS_STORAGE_KEY)?.split(' ').filter(Boolean) ?? []
  const { port, pathname, search } = location
  return (
    <>
      <WarningBanner messages={[reason]} level="bad" />
      {others.map((server) => (
        <p key={server}>
          <a href={`https://${server}:${port}${pathname}${search}`}>This page on {server}</a>
        </p>
      ))}
    </>
  )
}
