import { formatAgentFingerprint, parseAgentFingerprint } from '../../../base/text/net/fingerprint.ts'
import { normalizeHostname } from '../../../base/text/net/hostname.ts'
import { bindNodeMatcher, selectsSeveral } from '../../../base/text/net/node-selector.ts'
import { EXIT_NEEDS_CONFIRMATION } from '../../../protocol/cluster/local-api.ts'
import { MAX_HOSTS_PER_REQUEST } from '../../../protocol/cluster/peer.ts'
import { computeHeartbeatTimeoutMs } from '../../../protocol/core/heartbeat-timing.ts'
import type { RouteInput } from '../../../protocol/core/route.ts'
import { ApiError, apiErrors } from '../../../protocol/messages/errors.ts'
import { EXIT_STATUS } from '../../../protocol/messages/exit-status.ts'
import { type EmitProgress, progressSteps } from '../../../protocol/messages/progress.ts'
import type { acceptAgentRoute } from '../../../settings/enrollment/routes.ts'
import { listLabeledNodes } from '../../../settings/labels/node-labels.ts'
import type { StoreHandle } from '../../../store/client/local-connection.ts'
import { readStoredLabels } from '../../../store/read/labels.ts'
import { LocalStoreReader } from '../../../store/read/reader.ts'
import { readDeviceNames, truncateHostList } from '../../cluster/decommission.ts'
import { findWritableServer, pollForMaster } from '../../core/cluster-poll.ts'
import type { AdminCommandDeps } from '../../core/deps.ts'
import { type MasterForwardDeps, openLocalStore, writeSetting } from '../../core/forward-to-master.ts'
import { emitFinalSteps } from '../../core/progress.ts'
import { readEnrollmentStatus } from './status.ts'

interface ApprovalRequest {
  /** A hostname or a glob pattern. */
  readonly hostname: string
  /** A prefix of the digest of the agent's secret, if the operator gave a fingerprint. */
  readonly digest?: string
  readonly yes: boolean
}

/** Validates an `accept agent` request. Throws ApiError if it is invalid. */
export function parseAcceptRequest(
  { hostname, fingerprint }: RouteInput<typeof acceptAgentRoute>,
  yes: boolean,
): ApprovalRequest {
  if (fingerprint === undefined) return { hostname, yes }
  const digest = parseAgentFingerprint(String(fingerprint))
  if (digest === undefined)
    throw new ApiError(apiErrors.create('bad-agent-fingerprint', { fingerprint: String(fingerprint) }))
  if (selectsSeveral(hostname)) throw new ApiError(apiErrors.create('fingerprint-of-several', { hostname }))
  return { hostname: normalizeHostname(hostname), digest, yes }
}

/** The maximum number of hosts that get a line of their own, for each kind of line. */
const MAX_PLAN_LINES = 20

/** An agent that can be accepted for a hostname. */
interface Candidate {
  readonly hostname: string
  readonly digest: string
  readonly address?: string
  /**
   * `reporting`: an unaccepted host. `replacing`: it claims a known name. `expected`: it has not asked yet.
   */
  readonly kind: 'reporting' | 'replacing' | 'new' | 'expected'
}

/** Runs `netq accept agent`: accepts unaccepted hosts, and assigns hostnames to pending agents. */
export async function acceptAgents(
  deps: AdminCommandDeps & MasterForwardDeps,
  request: ApprovalRequest,
  emit: EmitProgress,
): Promise<number> {
  const { hostname, yes } = request
  if (!findWritableServer(await pollForMaster(deps)))
    return emitFinalSteps(emit, EXIT_STATUS.indeterminate, progressSteps.create('none-to-accept-at'))
  const found = await findCandidates(
    await openLocalStore(deps),
    await readEnrollmentStatus(deps, Date.now()),
    request,
  )
  const devices = await readDeviceNames(deps)
  const requested = selectsSeveral(hostname)
    ? found.map((agent) => agent.hostname)
    : [normalizeHostname(hostname)]
  const polled = requested.filter((name) => devices.has(name))
  if (polled.length > 0) emit(progressSteps.create('hosts-polled', truncateHostList(polled)))
  if (polled.length > 0 && polled.length === requested.length) return EXIT_STATUS.negative
  if (found.length === 0)
    return emitFinalSteps(emit, EXIT_STATUS.negative, progressSteps.create('nobody-asks', { hostname }))
  const groups = [...Map.groupBy(found, (agent) => agent.hostname).values()]
  const contested = groups.filter((group) => group.length > 1)
  for (const group of contested.slice(0, MAX_PLAN_LINES)) {
    const fingerprints = group.map(({ digest }) => formatAgentFingerprint(digest))
    emit(progressSteps.create('name-contested', { hostname: group[0]!.hostname, fingerprints }))
  }
  const agents = groups.flatMap((group) => (group.length > 1 || devices.has(group[0]!.hostname) ? [] : group))
  if (agents.length === 0) return EXIT_STATUS.negative
  if (!yes) {
    emitPlan(agents, emit)
    return EXIT_NEEDS_CONFIRMATION
  }
  const changed: string[] = []
  for (let i = 0; i < agents.length; i += MAX_HOSTS_PER_REQUEST) {
    const page = agents.slice(i, i + MAX_HOSTS_PER_REQUEST)
    const edit = { agents: page.map(({ hostname: host, digest }) => ({ host, digest })) }
    const result = await writeSetting(deps, 'approval', edit)
    changed.push(...result.changed)
  }
  const accepted = agents.map((agent) => agent.hostname).filter((host) => !changed.includes(host))
  if (changed.length > 0) emit(progressSteps.create('asker-changed', truncateHostList(changed)))
  if (accepted.length > 0) emit(progressSteps.create('agents-accepted', truncateHostList(accepted)))
  return changed.length + polled.length + contested.length > 0 ? EXIT_STATUS.negative : EXIT_STATUS.success
}

/** Lists two agents for a name that an unaccepted host reports under while another agent claims it. */
async function findCandidates(
  store: StoreHandle,
  { pending, unaccepted }: Awaited<ReturnType<typeof readEnrollmentStatus>>,
  { hostname, digest }: ApprovalRequest,
): Promise<Candidate[]> {
  const [hosts, { stored }] = await Promise.all([
    new LocalStoreReader({ get: async () => store }).agents(),
    readStoredLabels(store),
  ])
  const claimed = new Set(pending.map((agent) => agent.hostname))
  // A reinstalled node leaves its previous agent silent.
  const replaced = new Set(
    hosts
      .filter(({ seen, info }) => Date.now() - seen > computeHeartbeatTimeoutMs(info.heartbeatMs))
      .flatMap((host) => (digest === undefined && claimed.has(host.hostname) ? host.hostname : [])),
  )
  const all = [
    ...unaccepted.flatMap((host): Candidate[] =>
      replaced.has(host.hostname) ? [] : [{ ...host, kind: 'reporting' }],
    ),
    ...pending.map((agent): Candidate => ({ ...agent, kind: agent.known ? 'replacing' : 'new' })),
  ]
  // Only the labels that are set on the servers select an agent, because its own prove nothing.
  const named = all.map((agent) => ({ hostname: agent.hostname }))
  const matches = bindNodeMatcher(hostname, listLabeledNodes(stored, named))
  const found = all.filter((agent) => matches(agent.hostname) && agent.digest.startsWith(digest ?? ''))
  if (digest === undefined || found.length > 0) return found.slice(0, digest === undefined ? undefined : 1)
  // An agent identified by fingerprint need not be pending: another may have requested the name first, or it
  // may not have connected yet.
  return [
    { hostname, digest, kind: hosts.some((host) => host.hostname === hostname) ? 'replacing' : 'expected' },
  ]
}

function emitPlan(agents: readonly Candidate[], emit: EmitProgress): void {
  const select = (kind: Candidate['kind']) => agents.filter((agent) => agent.kind === kind)
  const toFacts = ({ hostname, digest }: Candidate) => ({
    hostname,
    fingerprint: formatAgentFingerprint(digest),
  })
  for (const agent of select('replacing').slice(0, MAX_PLAN_LINES))
    emit(
      progressSteps.create('name-to-go', {
        ...toFacts(agent),
        ...(agent.address && { address: agent.address }),
      }),
    )
  for (const agent of select('expected')) emit(progressSteps.create('host-to-come', toFacts(agent)))
  const reporting = select('reporting')
  for (const agent of reporting.slice(0, MAX_PLAN_LINES))
    emit(progressSteps.create('host-to-accept', toFacts(agent)))
  const others = [...reporting.slice(MAX_PLAN_LINES), ...select('new')].map(({ hostname }) => hostname)
  if (others.length > 0) emit(progressSteps.create('hosts-to-come', truncateHostList(others)))
}
