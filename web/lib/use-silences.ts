import type { SilenceJson } from '../../src/protocol/notifier/silence.ts'
import { toRestPath } from '../../src/protocol/query/routes.ts'
import type { PollState } from './api.ts'
import { useLocation } from './router.ts'
import { useQuery } from './use-query.ts'

const POLL_INTERVAL_MS = 3000
const NONE: readonly SilenceJson[] = []

/** Polls the active and scheduled silences. There are none at an earlier time, as they have no history. */
export function useSilencesPoll(): PollState<{ silences: SilenceJson[] }> {
  const { around } = useLocation()
  const url = around === undefined ? toRestPath('silences') : undefined
  return useQuery(url, POLL_INTERVAL_MS, false)
}

/** Like `useSilencesPoll`, for a page that only marks what is silenced. */
export function useSilences(): readonly SilenceJson[] {
  const { data, error } = useSilencesPoll()
  // An outdated list would show a silence that may have ended.
  return (!error && data?.silences) || NONE
}

export const matchesWholeNode = (rule: SilenceJson['rule']): boolean =>
  Object.keys(rule).every((key) => key === 'hostname')

/** Returns the label of each node with an active silence. */
export function labelSilencedNodes(silences: readonly SilenceJson[]): Map<string, string> {
  const labels = new Map<string, string>()
  for (const { state, rule, hostnames } of silences) {
    const isWhole = matchesWholeNode(rule)
    // A silence of an event type is about no node in particular.
    if (state !== 'active' || (!isWhole && rule.hostname === undefined)) continue
    for (const name of hostnames)
      if (isWhole || !labels.has(name)) labels.set(name, isWhole ? 'silenced' : 'partly silenced')
  }
  return labels
}
