import { useEffect } from 'preact/hooks'
import type { ConsoleClusterStatus } from '../../../src/protocol/console/console-api.ts'
import { consoleClusterRoute } from '../../../src/protocol/console/routes.ts'
import { rememberPeerServers, type StatusLevel } from '../../components/common.tsx'
import { type PollState, usePolling } from '../../lib/api.ts'

/** Each names the servers, so that it is not mistaken for a verdict on the network. */
export const HEALTH_LABELS: Readonly<Record<ConsoleClusterStatus['state'], string>> = {
  'in order': 'Telemetry servers are healthy',
  degraded: 'Telemetry servers are degraded',
  'no writes': 'Telemetry servers accept no writes',
  'not known': 'Telemetry server health is unknown',
}
export const HEALTH_LEVELS: Readonly<Record<ConsoleClusterStatus['state'], StatusLevel>> = {
  'in order': 'good',
  degraded: 'warning',
  'no writes': 'bad',
  'not known': 'unknown',
}

/** Polls the status of the servers, and remembers the peers for the time that this server is unreachable. */
export function useClusterStatus(intervalMs: number, timeoutMs: number): PollState<ConsoleClusterStatus> {
  const poll = usePolling<ConsoleClusterStatus>(consoleClusterRoute.path, intervalMs, timeoutMs)
  const { data } = poll
  const peers = data?.servers.map(({ server }) => server).filter((server) => server !== data.self)
  useEffect(() => peers && rememberPeerServers(peers), [peers?.join()])
  return poll
}
