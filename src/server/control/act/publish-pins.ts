import type { ServerReport } from '../../../model/cluster/report.ts'
import { FINGERPRINT_PATTERN } from '../../../text/net/fingerprint.ts'
import { reportsOf } from '../decide/cluster-facts.ts'
import type { View } from '../decide/types.ts'

/**
 * What the agents are told of the servers' certificates: `<address> <fingerprint> ...`. An agent speaks with
 * a server that it knows over TLS only, so that a server is named once all of it listens for that. One that
 * does not answer now stays as it was.
 */
export function certificatesIn(view: View): string {
  const { mine } = view
  const reports = reportsOf(view)
  const said = mine.redis?.certificates?.split(' ') ?? []
  const before = (ip: string) => (said.indexOf(ip) < 0 ? undefined : said[said.indexOf(ip) + 1])
  return (mine.desired?.order ?? [mine.ip])
    .flatMap((ip) => {
      const report = reports.get(ip)
      const fingerprint = report ? fingerprintOf(report) : before(ip)
      return fingerprint === undefined ? [] : [`${ip} ${fingerprint}`]
    })
    .join(' ')
}

function fingerprintOf({ redis, fingerprint, outdated }: ServerReport): string | undefined {
  const offers =
    redis?.tls === true && !outdated?.includes('sentinel') && FINGERPRINT_PATTERN.test(fingerprint)
  return offers ? fingerprint : undefined
}
