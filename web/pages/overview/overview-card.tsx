import type { ComponentChildren } from 'preact'
import { PageLink } from '../../components/common.tsx'

interface OverviewCardProps {
  readonly title: string
  /** The page with the details, and the text of its link. */
  readonly to: string
  readonly linkText: string
  readonly children: ComponentChildren
}

export function OverviewCard({ title, to, linkText, children }: OverviewCardProps) {
  return (
    <section class="card overview-card">
      <div class="overview-card-title">
        <h2>{title}</h2>
        <PageLink to={to}>{linkText}</PageLink>
      </div>
      {children}
    </section>
  )
}
