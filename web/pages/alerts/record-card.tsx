import type { ComponentChildren } from 'preact'
import { LoadingIndicator } from '../../components/common.tsx'

interface RecordCardProps {
  readonly title: string
  /** Undefined until the list has loaded. */
  readonly count: number | undefined
  readonly error: { readonly message: string } | undefined
  readonly children: ComponentChildren
}

/** The frame of the silences and of the acceptances. A list that cannot be loaded is not shown as empty. */
export function RecordCard({ title, count, error, children }: RecordCardProps) {
  return (
    <section class="card silences" aria-label={title}>
      <h2>
        {title} {!error && count ? <span class="muted">{count}</span> : null}
      </h2>
      {error && <p>Not known. {error.message}</p>}
      {!error && count === undefined && <LoadingIndicator />}
      {!error && count === 0 && <p class="muted">None</p>}
      {children}
    </section>
  )
}
