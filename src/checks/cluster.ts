import { formatAge } from '../base/text/format/duration.ts'
import { formatShortList } from '../base/text/format/short-list.ts'
import { formatIsoSeconds } from '../base/text/parse/time.ts'
import type { NetworkState } from '../network/state/network-state.ts'
import {
  ALERTS_DUTY,
  CHANNEL_KEY_PREFIX,
  describeHandover,
  isUnreachable,
} from '../protocol/alerts/duties.ts'
import {
  computeFreeSpaceFractions,
  LOW_FREE_SPACE_FRACTION,
} from '../protocol/cluster/cluster-view-schema.ts'
import { classifyCertificate } from '../protocol/cluster/installed-certificate.ts'
import type { ClusterView } from '../protocol/cluster/local-api.ts'
import { adviseOnChannel } from '../protocol/messages/health-reasons.ts'
import { isRedisUnresponsive, serverStatuses } from '../protocol/messages/server-status.ts'
import { checkSpecs } from '../protocol/query/check-specs.ts'
import { DIRECTORY_SUBJECT, describeDirectoryFault } from '../protocol/values/backup-directory.ts'
import { type ReportedProblem, toFinding } from './engine/row-tests.ts'
import type { CheckDefinition, CheckTest } from './engine/types.ts'

/** An agent that reached the master more recently than this has found it again. */
const MIN_SILENCE_MS = 10_000

type Server = ClusterView['servers'][number]
type Backups = NonNullable<Server['backups']>
/** A failure needs a subject, or one that is open or accepted would hide the next on its server. */
type Problem = ReportedProblem & ({ readonly subject: string } | { readonly unknown: string })

const fail = (subject: string, reason: string): Problem => ({ subject, reason })

const CERTIFICATE_WARNING_MS = 30 * 86_400_000
/** A larger skew makes displayed timestamps unreliable. */
const MAX_CLOCK_SKEW_MS = 5000
/** Allows for the duration of a backup and its 5-minute timer. */
const BACKUP_GRACE_MS = 15 * 60_000

/** Checks the telemetry servers, using the reports that they exchange. */
export const clusterCheck: CheckDefinition = {
  line: checkSpecs.cluster,
  target: 'servers',
  reads: [],
  columns: {},
  summary: [
    ['Total Servers', 'totalServerCount', 'nodes'],
    ['Failed Servers', 'failedServerCount', 'failedNodes'],
    ['Unknown Servers', 'unknownServerCount', 'unknownNodes'],
  ],
  tests: [
    createServerTest('Writes, Copy, Quorum', ({ status }) =>
      status.code === 'ok' ? [] : [fail(status.code, serverStatuses.format(status))],
    ),
    createServerTest('Memory and Disk', ({ room }) => {
      if (!room) return [{ unknown: 'Redis did not report its memory and disk usage' }]
      return Object.entries(computeFreeSpaceFractions(room)).flatMap(([resource, free]) =>
        free < LOW_FREE_SPACE_FRACTION
          ? [fail(resource, `${resource} is almost full: ${formatPercent(free)} free`)]
          : [],
      )
    }),
    createServerTest('Certificate', (server, _, at) => [
      ...checkIdentity(server, at),
      ...checkInstalledCertificate(server, at),
    ]),
    createServerTest('Backups', checkBackups),
    createServerTest('Clock', ({ clock }, { servers }) => {
      const master = servers.find(({ role }) => role === 'master')
      if (clock === undefined || master?.clock === undefined)
        return [{ unknown: 'no clock reading from this server or from the master' }]
      const skewMs = clock - master.clock
      if (Math.abs(skewMs) <= MAX_CLOCK_SKEW_MS) return []
      const direction = skewMs > 0 ? 'ahead of' : 'behind'
      return [fail('clock', `clock is ${formatAge(Math.abs(skewMs))} ${direction} the master`)]
    }),
    createServerTest('Notifier', (server, view, at) => [
      ...checkNotifier(server, view),
      ...checkChannels(server, view, at),
    ]),
    createServerTest('Agent Access', (server, _view, _at, snapshot) => checkAgentAccess(server, snapshot)),
  ],
}

function checkNotifier(server: Server, { duties = [] }: ClusterView): Problem[] {
  const { role, notifierSilentSeconds: seconds, checksColdSeconds, isDrill } = server
  if (isDrill) return [fail('drill', 'holds a restore drill: no notifications are being sent')]
  const evaluation =
    role === 'master' ? duties.find(({ name, cause }) => name === ALERTS_DUTY && cause) : undefined
  if (seconds !== undefined) {
    const asMaster = evaluation ? `${evaluation.server} has taken over` : 'no notifications are being sent'
    const effect = role === 'master' ? asMaster : 'it would not page as the master'
    return [fail('notifier', `notifier unresponsive for ${formatAge(seconds * 1000)}: ${effect}`)]
  }
  // A master that has recovered waits a while before it resumes. That is still the same fault.
  if (evaluation?.cause === 'restarting' || evaluation?.failures.some((one) => one.server === server.server))
    return [
      fail(
        'notifier',
        `${evaluation.server} evaluates the alerts, because ${describeHandover(evaluation, server.server)}`,
      ),
    ]
  if (checksColdSeconds === undefined) return []
  const age = formatAge(checksColdSeconds * 1000)
  return [{ unknown: `netqd has not completed the checks for ${age}: it may page late as the master` }]
}

/** A channel that another server reaches is no failure: nothing but a notification could end it. */
function checkChannels({ server }: Server, { servers, duties = [] }: ClusterView, at: number): Problem[] {
  const responsive = servers.flatMap((one) => (isRedisUnresponsive(one.status) ? [] : one.server))
  return duties.flatMap((duty) => {
    if (!isUnreachable(duty, at)) return []
    const { name, failures } = duty
    // The servers that have tried may be down by now, or have another address.
    const isUnclaimed = !failures.some((one) => responsive.includes(one.server))
    const failure = isUnclaimed ? failures.at(-1) : failures.find((one) => one.server === server)
    if (!failure) return []
    return fail(
      `${CHANNEL_KEY_PREFIX}${name}`,
      `no server can deliver to the channel ${name}: ${failure.problem}; ${adviseOnChannel(name)}`,
    )
  })
}

function checkIdentity({ certificateEnd: end }: Server, at: number): Problem[] {
  if (end === undefined) return [{ unknown: 'certificate cannot be read' }]
  return end - at > CERTIFICATE_WARNING_MS ? [] : [fail('cluster', `certificate ${formatExpiry(end, at)}`)]
}

function checkInstalledCertificate({ installedCertificate: installed }: Server, at: number): Problem[] {
  if (!installed || classifyCertificate(installed, at) === 'valid') return []
  return [fail('https', `installed HTTPS certificate ${formatExpiry(installed.validUntil, at)}`)]
}

const formatExpiry = (end: number, at: number) =>
  `${end > at ? 'expires' : 'expired'} on ${formatIsoSeconds(end)}`

function checkBackups({ role, backups }: Server, { servers }: ClusterView, at: number): Problem[] {
  if (!backups) return [{ unknown: 'backup status not reported yet' }]
  const { every, since, onMaster, unreadable } = backups
  if (unreadable) {
    const reason = describeDirectoryFault(unreadable)
    return [unreadable.isLasting ? fail(DIRECTORY_SUBJECT, reason) : { unknown: reason }]
  }
  if (onMaster && role !== 'master') return []
  // A newly promoted master continues the previous master's backups.
  const schedules = (onMaster ? servers : [{ backups }]).flatMap((server) => server.backups ?? [])
  const checkAge = (label: string, getTime: (status: Backups) => number | undefined): Problem[] => {
    const timesMs = schedules.flatMap((schedule) => getTime(schedule) ?? [])
    const last = timesMs.length > 0 ? Math.max(...timesMs) : undefined
    const isOverdue = at - (last ?? since) > 2 * every + BACKUP_GRACE_MS
    if (last !== undefined)
      return isOverdue ? [fail(label, `last ${label} was ${formatAge(at - last)} ago (overdue)`)] : []
    return [
      isOverdue
        ? fail(label, `no ${label} has ever completed`)
        : { unknown: `first ${label} has not run yet` },
    ]
  }
  const storeProblems = checkAge('backup', ({ last }) => last)
  // The history is backed up only after the store, so one finding reports both.
  if (storeProblems.length > 0 || !backups.history) return storeProblems
  return checkAge('history backup', ({ history }) => history?.last)
}

/** Creates a test that runs on each server. An unresponsive server is reported as unknown. */
function createServerTest(
  name: string,
  findProblems: (server: Server, view: ClusterView, at: number, snapshot: NetworkState) => readonly Problem[],
): CheckTest {
  return {
    name,
    needs: [],
    createEvaluator: (snapshot) => (address) => {
      const server = snapshot.servers!.servers.find((candidate) => candidate.server === address)!
      const problems = isRedisUnresponsive(server.status)
        ? [{ unknown: describeUnresponsive(server) }]
        : findProblems(server, snapshot.servers!, snapshot.at, snapshot)
      return { checked: 1, findings: problems.map((problem) => toFinding(problem)) }
    },
  }
}

function describeUnresponsive({ status }: Server): string {
  const text = serverStatuses.format(status)
  return status.code === 'unreachable' ? `server is ${text}` : `server is not responding: ${text}`
}

const formatPercent = (fraction: number) => `${Math.max(0, Math.round(100 * fraction))}%`

/** Returns a finding if running agents cannot connect to this server. */
function checkAgentAccess(
  { server, role }: ClusterView['servers'][number],
  snapshot: NetworkState,
): Problem[] {
  const searching = new Set(snapshot.servers!.servers.flatMap(({ searchingAgents = [] }) => searchingAgents))
  const hostnames = snapshot.hostnames.filter((hostname) => {
    const { info, seen } = snapshot.getAgent(hostname)!
    if (role === 'master') return searching.has(hostname) && snapshot.at - seen > MIN_SILENCE_MS
    return info.unreachableServers?.includes(server) && snapshot.getLiveness(hostname)?.status === 'Fresh'
  })
  if (hostnames.length === 0) return []
  const names = formatShortList(hostnames)
  const reason = `cannot be reached by the agent${hostnames.length > 1 ? 's' : ''} on ${names}: check port 6379`
  return [{ subject: 'agents', reason, namedNodes: hostnames }]
}
