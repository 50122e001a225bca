import type { ApiResponse } from '../lib/api-rows.ts'
import { Age } from './age.tsx'
import { HostLink, LoadingIndicator } from './common.tsx'

export interface KeyChangesResponse extends ApiResponse {
  readonly 'key-changes': readonly {
    readonly hostname: string
    readonly table: string
    readonly what: string
    readonly change: string
    readonly layer: string
    readonly similar: number
    /** Epoch seconds. */
    readonly lastChanged: number
  }[]
}

/** These warnings mean that the history itself lacks changes. The pages report silent agents elsewhere. */
const GAP_WARNING_CODES = ['stale', 'no-copy', 'no-writes', 'changes-unknown', 'changes-lost', 'forgotten']
const EDIT_LAYERS = ['configuration', 'admin state']

interface KeyChangeListProps {
  readonly state: { readonly data?: KeyChangesResponse; readonly error?: Error }
  readonly limit: number
  readonly emptyText: string
  /** Lists what somebody changed before its effects. */
  readonly hasEditsFirst?: boolean
}

/** Lists the result of `show key-changes`, newest first. */
export function KeyChangeList({
  state: { data, error },
  limit,
  emptyText,
  hasEditsFirst,
}: KeyChangeListProps) {
  if (error) return <p class="state warning">{error.message}</p>
  if (!data) return <LoadingIndicator />
  const rank = (layer: string) => Number(hasEditsFirst === true && !EDIT_LAYERS.includes(layer))
  const changes = data['key-changes'].toSorted((a, b) => rank(a.layer) - rank(b.layer))
  const gap = data.notes?.find(
    ({ code }) => GAP_WARNING_CODES.includes(code) || (code === 'changes-cut' && changes.length < limit),
  )
  return (
    <>
      {gap && <p class="state warning">{gap.sentence}</p>}
      {changes.length === 0 ? (
        <p class="muted">{emptyText}</p>
      ) : (
        <ol class="key-changes" aria-label="Changes">
          {changes.slice(0, limit).map(({ hostname, table, what, change, similar, lastChanged }, i) => (
            <li key={i}>
              <HostLink name={hostname} />
              <span>
                <span class="muted">
                  {table} {what}:
                </span>{' '}
                {change}
                {similar > 0 && <span class="muted"> and {similar} similar</span>}
              </span>
              <Age time={1000 * lastChanged} />
            </li>
          ))}
        </ol>
      )}
    </>
  )
}
