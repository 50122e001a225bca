import { Notes } from './common.tsx'

const SERVERS = 'netq-other-servers'

/** Keeps in the browser who the other servers are: when that is needed, this one cannot say it. */
export function rememberOthers(servers: readonly string[]): void {
  localStorage.setItem(SERVERS, servers.join(' '))
}

/** Why this server cannot show a page, and where else it is. */
export function Unanswered({ why }: { readonly why: string }) {
  const others = localStorage.getItem(SERVERS)?.split(' ').filter(Boolean) ?? []
  const { port, pathname, search } = location
  return (
    <>
      <Notes notes={[why]} grade="bad" />
      {others.map((server) => (
        <p key={server}>
          <a href={`https://${server}:${port}${pathname}${search}`}>This page on {server}</a>
        </p>
      ))}
    </>
  )
}
