import { useState } from 'preact/hooks'
import { pluralize } from '../../../src/base/text/format/plurals-and-periods.ts'
import { formatIsoSeconds } from '../../../src/base/text/parse/time.ts'
import { Age } from '../../components/age.tsx'
import { HostLink, PageLink, StatusBadge } from '../../components/common.tsx'
import { buildUrl } from '../../lib/router.ts'
import { formatAbsoluteTime, useTimeZone } from '../../lib/time.ts'
import { formatWallTime } from '../../lib/time-text.ts'
import {
  type EventGroup,
  getEventText,
  getTypeLabel,
  isProblemEvent,
  type NetworkEvent,
  toEventLevel,
} from './event-rows.ts'

const PAGE_ROWS = 100

export function EventList({
  name,
  groups,
}: {
  readonly name: string
  readonly groups: readonly EventGroup[]
}) {
  const [limit, setLimit] = useState(PAGE_ROWS)
  return (
    <>
      <ol class="events" aria-label={name}>
        {groups.slice(0, limit).map((group) => (
          <EventRow key={identifyGroup(group)} {...group} />
        ))}
      </ol>
      {groups.length > limit && (
        <button type="button" class="events-more" onClick={() => setLimit(limit + PAGE_ROWS)}>
          Show more ({groups.length - limit} left)
        </button>
      )}
    </>
  )
}

/** A row keeps its place on the screen, and stays open, when new events arrive. */
const identifyGroup = ({ latest: { subject, time, message }, earlier }: EventGroup): string =>
  earlier.length > 0 ? subject : `${subject} ${time} ${message}`

function EventRow({ latest: event, earlier }: EventGroup) {
  const [isOpen, setIsOpen] = useState(false)
  const problemCount = earlier.filter(isProblemEvent).length
  return (
    <li>
      <div class="events-row">
        <TimeLink time={event.time * 1000} />
        <StatusBadge level={toEventLevel(event)}>
          {event.recovers ? 'cleared' : event.severity.toLowerCase()}
        </StatusBadge>
        <span class="muted">{getTypeLabel(event)}</span>
        <Source {...event} />
        <div>
          <Message {...event} />
          {earlier.length > 0 && (
            <button type="button" aria-expanded={isOpen} onClick={() => setIsOpen(!isOpen)}>
              {earlier.length} earlier events{problemCount > 0 && `, ${pluralize(problemCount, 'problem')}`}
            </button>
          )}
        </div>
        <Age time={event.time * 1000} />
      </div>
      {isOpen && (
        <EventList name="Earlier events" groups={earlier.map((latest) => ({ latest, earlier: [] }))} />
      )}
    </li>
  )
}

/** The telemetry servers report some events themselves, and have no node page. */
function Source({ type, hostname }: NetworkEvent) {
  if (type === 'Cluster') return <PageLink to="/cluster">{hostname}</PageLink>
  if (type === 'Validation') return <PageLink to="/validation">checks</PageLink>
  return <HostLink name={hostname} />
}

function Message(event: NetworkEvent) {
  const { alert, recovers } = event
  if (!alert) return <p>{getEventText(event)}</p>
  return (
    <>
      <p>
        <PageLink to={`/alerts/${encodeURIComponent(alert.id)}`}>Alert {alert.id}</PageLink>
        {recovers && ' resolved'}: {alert.summary}
      </p>
      {!recovers && alert.cause !== undefined && <p class="muted">Probable cause: {alert.cause}</p>}
    </>
  )
}

/** Links a time (epoch milliseconds) to the topology at that time. */
function TimeLink({ time }: { readonly time: number }) {
  const zone = useTimeZone()
  // Rounded up, so that the topology includes the event.
  const around = formatIsoSeconds(Math.ceil(time / 1000) * 1000)
  return (
    <PageLink
      to={buildUrl('/topology', {}, around)}
      title={`Show the topology at ${formatAbsoluteTime(time, zone)}`}
    >
      {formatWallTime(time, zone).slice(5)}
    </PageLink>
  )
}
