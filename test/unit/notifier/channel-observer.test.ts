import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { ChannelObserver } from '../../../src/notifier/channel-observer.ts'
import { withChannelFailureFilters } from '../../../src/notifier/config/channel-failure-filters.ts'
import { parseNotifierSections } from '../../../src/notifier/config/parse.ts'
import { routeEvent } from '../../../src/notifier/dispatch/routing.ts'
import type { DutyStatus } from '../../../src/protocol/alerts/duties.ts'
import { changeToEvent, type EventWithoutId } from '../../../src/protocol/events/events.ts'

const POLL_MS = 5000
let observer: ChannelObserver
let observed: Record<string, string>

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['Date', 'performance'] })
  observer = new ChannelObserver()
  observed = {}
})
afterEach(() => void vi.useRealTimers())

function failChannel(name: string, problem = 'HTTP 400', failingSince = Date.now()): DutyStatus {
  const server = '10.0.0.5'
  return { name, server, failingSince, failures: [{ server, problem, time: failingSince }] }
}

/** Polls for this long, and returns the events of the rows that changed. */
function watch(seconds: number, duties: readonly DutyStatus[]): EventWithoutId[] {
  const events: EventWithoutId[] = []
  for (let ms = 0; ms < seconds * 1000; ms += POLL_MS) {
    for (const { table, host, key, row } of observer.findChanges(duties, observed)) {
      const field = `${table}\t${host}\t${key}`
      const after = row && JSON.stringify(row)
      events.push(changeToEvent({ hostname: host, table, key, before: observed[field], after }, Date.now())!)
      if (after) observed[field] = after
      else delete observed[field]
    }
    vi.advanceTimersByTime(POLL_MS)
  }
  return events
}

it('reports a channel once after a minute, whichever server watches, and then its recovery', () => {
  const duty = failChannel('oncall')
  expect(watch(60, [duty])).toEqual([])
  const subject = 'Cluster cluster channel oncall'
  const message = expect.stringMatching(/the channel oncall: HTTP 400; .* netq test channel oncall$/)
  expect(watch(300, [duty])).toMatchObject([{ subject, severity: 'ERROR', message }])
  observer = new ChannelObserver()
  expect(watch(300, [failChannel('oncall', 'HTTP 503')])).toEqual([])
  const working = { name: 'oncall', server: '10.0.0.5', failures: [] }
  expect(watch(300, [working])).toMatchObject([{ subject, recovers: true }])
})

it('reports each channel once if all fail, and ends the failure of a deleted one', () => {
  const duties = [failChannel('oncall'), failChannel('chat')]
  expect(watch(3600, duties)).toHaveLength(2)
  expect(watch(60, duties.slice(0, 1))).toMatchObject([
    { subject: 'Cluster cluster channel chat', recovers: true },
  ])
})

it('does not report an old failure that the next attempt ends', () => {
  expect(watch(25, [failChannel('oncall', 'HTTP 503', Date.now() - 3_600_000)])).toEqual([])
})

it('sends both events to all the other channels, whatever the filters select', async () => {
  const text = `
notifier-integrations:
- {name: chat, type: slack, webhook: "https://x/"}
- {name: chat-2, type: slack, webhook: "https://x/"}
- {name: pd, type: pagerduty, severity: ERROR, api_integration_key: k}
notifier-filters:
- {name: all, output: [chat]}
`
  const settings = withChannelFailureFilters((await parseNotifierSections(text, 'netq.yml')).settings)
  const events = [...watch(70, [failChannel('chat')]), ...watch(5, [])]
  const receivers = events.map((event) => [...routeEvent({ id: '1-0.0', ...event }, settings, true).keys()])
  expect(receivers).toEqual(Array(2).fill(['syslog', 'chat-2', 'pd']))
})
