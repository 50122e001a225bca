import { type ComponentChildren, createContext } from 'preact'
import { useContext } from 'preact/hooks'
import type { AlertsResponse } from '../../../src/protocol/alerts/api-alerts.ts'
import { toRestPath } from '../../../src/protocol/query/routes.ts'
import { type PollState, useFetch, usePolling } from '../../lib/api.ts'
import { buildUrl, useLocation } from '../../lib/router.ts'
import { useQuery } from '../../lib/use-query.ts'

const POLL_INTERVAL_MS = 5000
const REQUEST_TIMEOUT_MS = 20_000

const LiveAlertsContext = createContext<PollState<AlertsResponse>>({ ageMs: 0, refresh() {} })
const LiveResponseContext = createContext<AlertsResponse | undefined>(undefined)

/** Runs the one poll of the current alerts that the header and all pages share. */
export function LiveAlertsProvider({ children }: { readonly children: ComponentChildren }) {
  const poll = usePolling<AlertsResponse>(
    `${toRestPath('alerts')}?all=true`,
    POLL_INTERVAL_MS,
    REQUEST_TIMEOUT_MS,
  )
  return (
    <LiveAlertsContext.Provider value={poll}>
      <LiveResponseContext.Provider value={poll.data}>{children}</LiveResponseContext.Provider>
    </LiveAlertsContext.Provider>
  )
}

/** Returns the open and the recently resolved alerts, whatever time is selected. */
export const useLiveAlerts = () => useContext(LiveAlertsContext)

/** Like `useLiveAlerts`, without the age, which renders its reader every second. */
export const useLiveAlertsResponse = () => useContext(LiveResponseContext)

/** Like `useLiveAlerts`, for the selected time. */
export function useAlerts(): PollState<AlertsResponse> {
  const { around } = useLocation()
  const live = useLiveAlerts()
  const url = around && buildUrl(toRestPath('alerts'), { all: 'true' }, around)
  const past = useQuery<AlertsResponse>(url, POLL_INTERVAL_MS, true)
  return around === undefined ? live : past
}

/** Like `useAlerts`, without the age and the error. The history is read only if it is needed. */
export function useAlertsResponse(isNeeded = true): AlertsResponse | undefined {
  const { around } = useLocation()
  const live = useLiveAlertsResponse()
  const url = isNeeded && around ? buildUrl(toRestPath('alerts'), { all: 'true' }, around) : undefined
  const past = useFetch<AlertsResponse>(url)
  return around === undefined ? live : past.data
}
