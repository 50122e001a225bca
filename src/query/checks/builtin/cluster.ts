import { computeFreeFractions, LOW_FREE_FRACTION } from '../../../model/cluster/view.ts'
import { isRedisUnresponsive, serverStatuses } from '../../../model/messages/server-status.ts'
import type { ClusterView } from '../../../model/protocol/local-api.ts'
import { checkSpecs } from '../../../model/queries/check-specs.ts'
import { formatAge } from '../../../text/format/duration.ts'
import { formatIsoSeconds } from '../../../text/parse/time.ts'
import type { CheckDefinition, CheckTest } from '../engine/types.ts'

type Server = ClusterView['servers'][number]
/** A failure, or the reason why the result is unknown. */
type Problem = { readonly failed: string } | { readonly unknown: string }

const CERTIFICATE_WARNING_MS = 30 * 86_400_000
/** A larger skew makes displayed timestamps unreliable. */
const MAX_CLOCK_SKEW_MS = 5000
/** Covers the duration of a backup and its 5-minute timer. */
const BACKUP_GRACE_MS = 15 * 60_000

/**
 * Checks the telemetry servers, using the reports that they exchange. An unresponsive server is reported as
 * unknown.
 */
export const clusterCheck: CheckDefinition = {
  line: checkSpecs.cluster,
  target: 'servers',
  reads: [],
  columns: [],
  summary: [
    ['Total Servers', 'totalServerCount', 'nodes'],
    ['Failed Servers', 'failedServerCount', 'failedNodes'],
    ['Unknown Servers', 'unknownServerCount', 'unknownNodes'],
  ],
  tests: [
    createServerTest('Writes, Copy, Quorum', ({ status }) =>
      status.code === 'ok' ? [] : [{ failed: serverStatuses.format(status) }],
    ),
    createServerTest('Memory and Disk', ({ room }) => {
      if (!room) return [{ unknown: 'Redis did not report its memory and disk usage' }]
      return Object.entries(computeFreeFractions(room)).flatMap(([resource, free]) =>
        free < LOW_FREE_FRACTION ? [{ failed: `low ${resource} space: ${formatPercent(free)} free` }] : [],
      )
    }),
    createServerTest('Certificate', ({ certificateEnd: end }, _, at) => {
      if (end === undefined) return [{ unknown: 'certificate cannot be read' }]
      if (end - at > CERTIFICATE_WARNING_MS) return []
      return [{ failed: `certificate ${end > at ? 'expires' : 'expired'} on ${formatIsoSeconds(end)}` }]
    }),
    createServerTest('Backups', checkBackups),
    createServerTest('Clock', ({ clock }, { servers }) => {
      const master = servers.find(({ role }) => role === 'master')
      if (clock === undefined || master?.clock === undefined)
        return [{ unknown: 'no clock reading from this server or from the master' }]
      const skewMs = clock - master.clock
      if (Math.abs(skewMs) <= MAX_CLOCK_SKEW_MS) return []
      return [
        {
          failed: `clock is ${formatAge(Math.abs(skewMs))} ${skewMs > 0 ? 'ahead of' : 'behind'} the master`,
        },
      ]
    }),
    createServerTest('Notifier', ({ role, notifierSilentSeconds: silentSeconds }) =>
      role !== 'master' || silentSeconds === undefined
        ? []
        : [
            {
              failed: `notifier unresponsive for ${formatAge(silentSeconds * 1000)}: no notifications are being sent`,
            },
          ],
    ),
  ],
}

function checkBackups({ role, backups }: Server, { servers }: ClusterView, at: number): Problem[] {
  if (!backups) return [{ unknown: 'backup status not reported yet' }]
  const { every, since, onMaster } = backups
  if (onMaster && role !== 'master') return []
  // A newly promoted master continues the previous master's backups.
  const schedules = (onMaster ? servers : [{ backups }]).flatMap((item) => item.backups ?? [])
  const checkAge = (label: string, timesMs: readonly number[]): Problem[] => {
    const last = timesMs.length > 0 ? Math.max(...timesMs) : undefined
    if (at - (last ?? since) <= 2 * every + BACKUP_GRACE_MS)
      return last === undefined ? [{ unknown: `first ${label} has not run yet` }] : []
    return [
      {
        failed:
          last === undefined
            ? `no ${label} has ever completed`
            : `last ${label} was ${formatAge(at - last)} ago (overdue)`,
      },
    ]
  }
  const storeProblems = checkAge(
    'backup',
    schedules.flatMap(({ last }) => last ?? []),
  )
  // The history is backed up only after the store, so one finding covers both.
  if (storeProblems.length > 0 || !backups.history) return storeProblems
  return checkAge(
    'history backup',
    schedules.flatMap(({ history }) => history?.last ?? []),
  )
}

/** Creates a test that runs on each responsive server. */
function createServerTest(
  name: string,
  findProblems: (server: Server, view: ClusterView, at: number) => readonly Problem[],
): CheckTest {
  return {
    name,
    needs: [],
    createEvaluator:
      ({ servers: view, at }) =>
      (address) => {
        const server = view!.servers.find((item) => item.server === address)!
        const problems = isRedisUnresponsive(server.status)
          ? [{ unknown: `server is not responding: ${serverStatuses.format(server.status)}` }]
          : findProblems(server, view!, at)
        const findings = problems.map((item) =>
          'failed' in item
            ? ({ verdict: 'failed', about: {}, reason: item.failed } as const)
            : ({ verdict: 'unknown', about: {}, reason: item.unknown } as const),
        )
        return { checked: 1, findings }
      },
  }
}

const formatPercent = (fraction: number) => `${Math.max(0, Math.round(100 * fraction))}%`
