import { WarningBanner } from '../../components/common.tsx'
import { type ApiResponse, getResponseWarnings } from '../../lib/api-rows.ts'

/** The page shows these where they apply: beside the agent, a value or an empty chart. */
const SHOWN_CODES = [
  'rotten',
  'waiting',
  'device-stale',
  'samples-stale',
  'no-recorded-samples',
  'no-optics',
  'statistics-off',
]

/** Shows the errors and warnings of some queries. */
export function QueryProblems({
  polls,
}: {
  readonly polls: readonly { readonly data?: ApiResponse | undefined; readonly error?: Error }[]
}) {
  const notes = polls
    .flatMap(({ data }) => data?.notes ?? [])
    .filter(({ code }) => !SHOWN_CODES.includes(code))
  return (
    <>
      <WarningBanner messages={polls.flatMap(({ error }) => error?.message ?? [])} level="bad" />
      <WarningBanner messages={getResponseWarnings({ notes })} />
    </>
  )
}
