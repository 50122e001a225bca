import type { ServerReport } from '../../../model/cluster/report.ts'
import { FINGERPRINT_PATTERN } from '../../../text/net/fingerprint.ts'
import { collectReports } from '../decide/cluster-facts.ts'
import type { ControlView } from '../decide/types.ts'

/**
 * What the agents are told of the servers' certificates: `<address> <fingerprint> ...`. An agent speaks with
 * a server that it knows over TLS only, so that a server is named once all of it listens for that. One that
 * does not answer now stays as it was.
 */
export function formatPublishedPins(view: ControlView): string {
  const { mine } = view
  const reports = collectReports(view)
  const published = mine.redis?.certificates?.split(' ') ?? []
  const previousPin = (ip: string) =>
    published.indexOf(ip) < 0 ? undefined : published[published.indexOf(ip) + 1]
  return (mine.desired?.order ?? [mine.ip])
    .flatMap((ip) => {
      const report = reports.get(ip)
      const fingerprint = report ? getPublishablePin(report) : previousPin(ip)
      return fingerprint === undefined ? [] : [`${ip} ${fingerprint}`]
    })
    .join(' ')
}

function getPublishablePin({ redis, fingerprint, outdated }: ServerReport): string | undefined {
  const offersTls =
    redis?.tls === true && !outdated?.includes('sentinel') && FINGERPRINT_PATTERN.test(fingerprint)
  return offersTls ? fingerprint : undefined
}
