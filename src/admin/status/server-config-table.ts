import { formatTable } from '../../base/text/format/table.ts'
import type { PeerPollResult, ServerReport } from '../../protocol/cluster/server-report.ts'
import { type ControllerReason, controllerReasons } from '../../protocol/messages/controller-reasons.ts'
import { type UnreachableReason, unreachableReasons } from '../../protocol/messages/unreachable-reasons.ts'

/** One row of `netq config ts show server config`: a server's desired and actual state. */
interface ServerConfigRow {
  readonly server: string
  readonly configured: readonly string[]
  readonly generation: number | null
  readonly actual: string
  readonly sentinel: string
  /** The control loop's current activity, as a message. */
  readonly doing: string
  /** The code and details behind `doing`, or the reason why the server is unreachable. */
  readonly reason: ControllerReason | UnreachableReason
}

export function buildServerConfigRows(
  localReport: ServerReport,
  peers: ReadonlyMap<string, PeerPollResult>,
): ServerConfigRow[] {
  const order = localReport.desired?.order ?? [localReport.ip]
  return order.map((ip) => {
    const probe: PeerPollResult | undefined = ip === localReport.ip ? { report: localReport } : peers.get(ip)
    if (!probe || !('report' in probe)) {
      const reason = probe?.unreachable ?? unreachableReasons.create('not-asked')
      const doing = `unreachable: ${unreachableReasons.format(reason)}`
      return { server: ip, configured: [], generation: null, actual: '-', sentinel: '-', doing, reason }
    }
    const { desired, redis, sentinel, redisProblem, sentinelProblem, doing } = probe.report
    return {
      server: ip,
      configured: desired?.order ?? [],
      generation: desired?.formed ? desired.generation : null,
      actual: !redis
        ? (redisProblem ?? 'Redis is not running')
        : redis.role === 'master'
          ? 'master'
          : `replica of ${redis.follows ?? 'an unknown master'}`,
      sentinel: sentinel ? `watches ${sentinel.master}` : (sentinelProblem ?? 'not running'),
      doing: controllerReasons.format(doing),
      reason: doing,
    }
  })
}

export function formatServerConfigTable(rows: readonly ServerConfigRow[]): string {
  return formatTable(
    ['Server', 'Configured', 'Generation', 'Actual', 'Sentinel', 'Doing'],
    rows.map((row) => [
      row.server,
      row.configured.join(' ') || '-',
      row.generation === null ? '-' : String(row.generation),
      row.actual,
      row.sentinel,
      row.doing,
    ]),
  )
}
