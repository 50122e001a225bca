import { formatIsoSeconds } from '../../../src/base/text/parse/time.ts'
import { WarningBanner } from '../../components/common.tsx'
import type { JsonFetcher } from '../../lib/api.ts'
import { resolveSelectedTime } from '../../lib/router.ts'
import { findAtSites, type SitesFinding } from './find-at-sites.ts'
import type { SearchQuery } from './query.ts'
import { AnswerCard, EvidenceTable } from './results.tsx'

export function searchSites(
  query: SearchQuery,
  text: string,
  selection: string,
  around: string | undefined,
  fetchJson: JsonFetcher,
): Promise<SitesFinding> {
  // The other sites do not know this cluster's snapshots.
  const time = around === undefined ? undefined : resolveSelectedTime(around)
  const timeParams =
    around === undefined ? {} : { around: time === undefined ? around : formatIsoSeconds(time) }
  return findAtSites({ query, text, selection, timeParams, fetchJson })
}

/** Shows where something is at the selected sites. */
export function SiteResults({ finding, text }: { readonly finding: SitesFinding; readonly text: string }) {
  return (
    <>
      <AnswerCard answers={finding.answers} links={[]} lastEntry={undefined} text={text} />
      <WarningBanner messages={finding.errors} level="bad" />
      <WarningBanner messages={finding.warnings} />
      {finding.evidence.map((evidence) => (
        <EvidenceTable key={[evidence.title, ...evidence.headers].join()} evidence={evidence} />
      ))}
    </>
  )
}
