import { ApiError, apiErrors } from '../../../base/messages/errors.ts'
import { EXIT_STATUS } from '../../../base/messages/exit-status.ts'
import { type EmitProgress, progressSteps } from '../../../base/messages/progress.ts'
import { EXIT_NEEDS_CONFIRMATION } from '../../../base/protocol/local-api.ts'
import type { RouteInput } from '../../../base/protocol/route.ts'
import { formatAgentFingerprint, parseAgentFingerprint } from '../../../base/text/net/fingerprint.ts'
import { normalizeHostname } from '../../../base/text/net/hostname.ts'
import { bindNodeMatcher, selectsSeveral } from '../../../base/text/net/node-selector.ts'
import { readDeviceNames, truncateHostList } from '../../../cluster/api/commands/decommission.ts'
import { findWritableServer, pollForMaster } from '../../../cluster/api/core/cluster-poll.ts'
import type { AdminCommandDeps } from '../../../cluster/api/core/deps.ts'
import { type MasterForwardDeps, openLocalStore } from '../../../cluster/api/core/forward-to-master.ts'
import { emitFinalSteps } from '../../../cluster/api/core/progress.ts'
import { MAX_HOSTS_PER_REQUEST } from '../../../cluster/definitions/peer.ts'
import { readStoredLabels } from '../../../store/read/labels.ts'
import { editSection } from '../../framework/server/edit-loop.ts'
import { listLabeledNodes } from '../../labels/node-labels.ts'
import type { acceptAgentRoute } from '../routes.ts'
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

/** Runs `netq accept agent`: assigns hostnames to agents that are pending approval. */
export async function acceptAgents(
  deps: AdminCommandDeps & MasterForwardDeps,
  { hostname, digest, yes }: ApprovalRequest,
  emit: EmitProgress,
): Promise<number> {
  if (!findWritableServer(await pollForMaster(deps)))
    return emitFinalSteps(emit, EXIT_STATUS.indeterminate, progressSteps.create('none-to-accept-at'))
  const { pending } = await readEnrollmentStatus(deps, Date.now())
  // A pending agent has reported nothing, so only the labels that are set on the servers can select it.
  const { stored } = await readStoredLabels(await openLocalStore(deps))
  const matches = bindNodeMatcher(hostname, listLabeledNodes(stored, pending))
  const devices = await readDeviceNames(deps)
  const requested = selectsSeveral(hostname)
    ? pending.map((agent) => agent.hostname).filter((name) => matches(name))
    : [normalizeHostname(hostname)]
  const polled = requested.filter((name) => devices.has(name))
  if (polled.length > 0) emit(progressSteps.create('hosts-polled', truncateHostList(polled)))
  if (polled.length > 0 && polled.length === requested.length) return EXIT_STATUS.negative
  const matching = pending
    .filter((agent) => matches(agent.hostname) && !devices.has(agent.hostname))
    .filter((agent) => digest === undefined || agent.digest?.startsWith(digest))
  const agents = matching.map((agent) => ({ host: agent.hostname, digest: agent.digest ?? '-' }))
  // An agent identified by fingerprint need not be pending: another may have requested the name first, or it
  // may not have connected yet.
  const unlistedDigest = digest !== undefined && agents.length === 0 ? digest : undefined
  if (unlistedDigest !== undefined) agents.push({ host: hostname, digest: unlistedDigest })
  if (agents.length === 0)
    return emitFinalSteps(emit, EXIT_STATUS.negative, progressSteps.create('nobody-asks', { hostname }))
  if (!yes) {
    for (const agent of matching.filter(({ known }) => known).slice(0, MAX_PLAN_LINES))
      emit(
        progressSteps.create('name-to-go', {
          hostname: agent.hostname,
          ...(agent.digest === undefined ? {} : { fingerprint: formatAgentFingerprint(agent.digest) }),
          ...(agent.address === undefined ? {} : { address: agent.address }),
        }),
      )
    if (unlistedDigest !== undefined) {
      const details = { hostname, fingerprint: formatAgentFingerprint(unlistedDigest) }
      const { redis, keys } = await openLocalStore(deps)
      const code = (await redis.sismember(keys.hosts, hostname)) === 1 ? 'name-to-go' : 'host-to-come'
      emit(progressSteps.create(code, details))
    }
    const newHosts = matching.filter(({ known }) => !known).map((agent) => agent.hostname)
    if (newHosts.length > 0) emit(progressSteps.create('hosts-to-come', truncateHostList(newHosts)))
    return EXIT_NEEDS_CONFIRMATION
  }
  const changed: string[] = []
  for (let i = 0; i < agents.length; i += MAX_HOSTS_PER_REQUEST) {
    const edit = { do: 'accept', agents: agents.slice(i, i + MAX_HOSTS_PER_REQUEST) } as const
    const result = await editSection(deps, ({ write }) => write('enrollment', edit))
    changed.push(...result.changed)
  }
  const accepted = agents.map(({ host }) => host).filter((host) => !changed.includes(host))
  if (changed.length > 0) emit(progressSteps.create('asker-changed', truncateHostList(changed)))
  if (accepted.length > 0) emit(progressSteps.create('agents-accepted', truncateHostList(accepted)))
  return changed.length > 0 || polled.length > 0 ? EXIT_STATUS.negative : EXIT_STATUS.success
}

/** The maximum number of hostname takeovers that the plan lists individually. */
const MAX_PLAN_LINES = 20
