import { useEffect, useState } from 'preact/hooks'
import { formatIsoSeconds } from '../../../src/base/text/parse/time.ts'
import { LoadingIndicator, WarningBanner } from '../../components/common.tsx'
import { RequestFailure } from '../../components/poll-status.tsx'
import { type FetchError, fetchConsoleJson } from '../../lib/api.ts'
import { resolveSelectedTime, useLocation } from '../../lib/router.ts'
import { findAtSites, type SitesFinding } from './find-at-sites.ts'
import type { SearchQuery } from './query.ts'
import { AnswerCard, EvidenceTable } from './results.tsx'

interface SiteResultsProps {
  readonly query: SearchQuery
  readonly text: string
  readonly selection: string
}

/** Shows where something is at the selected sites. Give it a new key for each search. */
export function SiteResults({ query, text, selection }: SiteResultsProps) {
  const { around } = useLocation()
  const [{ finding, error }, setState] = useState<{ finding?: SitesFinding; error?: FetchError }>({})
  // The other sites do not know this cluster's snapshots.
  const time = around === undefined ? undefined : resolveSelectedTime(around)
  useEffect(() => {
    let isActive = true
    const timeParams =
      around === undefined ? {} : { around: time === undefined ? around : formatIsoSeconds(time) }
    const fetchJson = (url: string) =>
      isActive ? fetchConsoleJson(url) : Promise.reject(new Error('canceled'))
    findAtSites({ query, text, selection, timeParams, fetchJson }).then(
      (result) => isActive && setState({ finding: result }),
      (failure: FetchError) => isActive && setState({ error: failure }),
    )
    return () => {
      isActive = false
    }
  }, [time])
  if (error) return <RequestFailure error={error} message={`The search failed: ${error.message}`} />
  if (!finding) return <LoadingIndicator />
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
