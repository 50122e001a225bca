import { ApiError, apiErrors } from '../../../model/messages/errors.ts'
import { EXIT } from '../../../model/messages/exit.ts'
import { type EmitProgress, progressSteps } from '../../../model/messages/progress.ts'
import { type AcceptAgentRequest, EXIT_NEEDS_CONFIRMATION } from '../../../model/protocol/local-api.ts'
import { MAX_HOSTS_PER_REQUEST } from '../../../model/protocol/peer.ts'
import { buildStoreKeys } from '../../../store/client/keys.ts'
import { formatAgentFingerprint, parseAgentFingerprint } from '../../../text/net/fingerprint.ts'
import { createHostMatcher, normalizeHostname } from '../../../text/net/hostname.ts'
import { isGlobPattern } from '../../../text/parse/glob.ts'
import type { CommandDeps } from '../core/deps.ts'
import { writeSettingOn } from '../core/master-forward.ts'
import { findWritableServer, pollCluster } from '../core/poll.ts'
import { truncateHostList } from './decommission.ts'
import { readEnrollmentStatus } from './enrollment.ts'

interface ApprovalRequest {
  /** A hostname or a glob pattern. */
  readonly hostname: string
  /** A prefix of the digest of the agent's secret, if the operator gave a fingerprint. */
  readonly digest?: string
  readonly yes: boolean
}

/** Validates an `accept agent` request. Throws ApiError if it is invalid. */
export function parseAcceptRequest({ hostname, fingerprint, yes }: AcceptAgentRequest): ApprovalRequest {
  if (typeof hostname !== 'string' || hostname === '') throw new ApiError(apiErrors.create('host-missing'))
  if (fingerprint === undefined) return { hostname, yes: yes === true }
  const digest = parseAgentFingerprint(String(fingerprint))
  if (digest === undefined)
    throw new ApiError(apiErrors.create('bad-agent-fingerprint', { fingerprint: String(fingerprint) }))
  if (isGlobPattern(hostname)) throw new ApiError(apiErrors.create('fingerprint-of-several', { hostname }))
  return { hostname: normalizeHostname(hostname), digest, yes: yes === true }
}

/**
 * Runs `netq config ts accept agent`: assigns hostnames to agents that are pending approval.
 * @returns the exit status of the command
 */
export async function acceptAgents(
  deps: CommandDeps,
  command: ApprovalRequest,
  emit: EmitProgress,
): Promise<number> {
  const { hostname, digest, yes } = command
  const master = findWritableServer(await pollCluster(deps))?.ip
  if (master === undefined) {
    emit(progressSteps.create('none-to-accept-at'))
    return EXIT.indeterminate
  }
  const { pending } = await readEnrollmentStatus(deps, Date.now())
  const matches = createHostMatcher(hostname)
  const matching = pending.filter(
    (agent) => matches(agent.hostname) && (digest === undefined || agent.digest?.startsWith(digest)),
  )
  const agents = matching.map((agent) => ({ host: agent.hostname, digest: agent.digest ?? '-' }))
  // An agent identified by fingerprint need not be pending: another may have requested the name first, or it
  // may not have connected yet.
  const unlistedDigest = digest !== undefined && agents.length === 0 ? digest : undefined
  if (unlistedDigest !== undefined) agents.push({ host: hostname, digest: unlistedDigest })
  if (agents.length === 0) {
    emit(progressSteps.create('nobody-asks', { hostname }))
    return EXIT.negative
  }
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
      emit(
        (await isKnownHost(deps, hostname))
          ? progressSteps.create('name-to-go', details)
          : progressSteps.create('host-to-come', details),
      )
    }
    const newHosts = matching.filter(({ known }) => !known).map((agent) => agent.hostname)
    if (newHosts.length > 0) emit(progressSteps.create('hosts-to-come', truncateHostList(newHosts)))
    return EXIT_NEEDS_CONFIRMATION
  }
  const changed: string[] = []
  for (let i = 0; i < agents.length; i += MAX_HOSTS_PER_REQUEST) {
    const edit = { do: 'accept', agents: agents.slice(i, i + MAX_HOSTS_PER_REQUEST) } as const
    changed.push(...(await writeSettingOn(deps, master, 'enrollment', edit)).changed)
  }
  const accepted = agents.map(({ host }) => host).filter((host) => !changed.includes(host))
  if (changed.length > 0) emit(progressSteps.create('asker-changed', truncateHostList(changed)))
  if (accepted.length > 0) emit(progressSteps.create('agents-accepted', truncateHostList(accepted)))
  return changed.length > 0 ? EXIT.negative : EXIT.success
}

/** The maximum number of hostname takeovers that the plan lists individually. */
const MAX_PLAN_LINES = 20

async function isKnownHost({ local, controller }: CommandDeps, hostname: string): Promise<boolean> {
  const { hosts } = buildStoreKeys(controller.secrets.prefix)
  return (await (await local.redis()).sismember(hosts, hostname)) === 1
}
