import { ApiError, apiErrors } from '../../../model/messages/errors.ts'
import { EXIT } from '../../../model/messages/exit.ts'
import { type EmitProgress, progressSteps } from '../../../model/messages/progress.ts'
import { type AcceptAgentRequest, EXIT_NEEDS_CONFIRMATION } from '../../../model/protocol/local-api.ts'
import { MAX_HOSTS_PER_REQUEST } from '../../../model/protocol/peer.ts'
import type { EnrollmentOutcome } from '../../../model/settings/enrollment.ts'
import { buildStoreKeys } from '../../../store/client/keys.ts'
import { formatAgentFingerprint, parseAgentFingerprint } from '../../../text/net/agent-fingerprint.ts'
import { createHostMatcher, normalizeHostname } from '../../../text/net/hostname.ts'
import { isGlobPattern } from '../../../text/parse/glob.ts'
import type { CommandDeps } from '../core/deps.ts'
import { runOnServer } from '../core/master-forward.ts'
import { findWritableServer, pollCluster } from '../core/poll.ts'
import { truncateHostList } from './decommission.ts'
import { applyEnrollmentEditLocally, readEnrollmentStatus } from './enrollment.ts'

/** Who is to be let in. */
interface ApprovalRequest {
  /** A name, or a glob over names. */
  readonly hostname: string
  /** The beginning of the digest of its secret, where an operator named it. */
  readonly digest?: string
  readonly yes: boolean
}

/** What an operator asks for. Throws Declined if it makes no sense; then nothing has changed. */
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
 * `netq config ts accept agent`: gives host names to the agents that ask for them.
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
  // Who is named by its fingerprint need not be listed: another may have asked first, or it is still to come.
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
  for (let i = 0; i < agents.length; i += MAX_HOSTS_PER_REQUEST)
    changed.push(...(await approveOnMaster(deps, master, agents.slice(i, i + MAX_HOSTS_PER_REQUEST))).changed)
  const accepted = agents.map(({ host }) => host).filter((host) => !changed.includes(host))
  if (changed.length > 0) emit(progressSteps.create('asker-changed', truncateHostList(changed)))
  if (accepted.length > 0) emit(progressSteps.create('agents-accepted', truncateHostList(accepted)))
  return changed.length > 0 ? EXIT.negative : EXIT.success
}

/** Of so many a plan says what becomes of their names. */
const MAX_PLAN_LINES = 20

function approveOnMaster(
  deps: CommandDeps,
  master: string,
  agents: readonly { readonly host: string; readonly digest: string }[],
): Promise<EnrollmentOutcome> {
  const edit = { do: 'accept', agents } as const
  return runOnServer(
    deps,
    master,
    () => applyEnrollmentEditLocally(deps, edit),
    (peers) => peers.enrolment(master, edit),
  )
}

async function isKnownHost({ local, controller }: CommandDeps, hostname: string): Promise<boolean> {
  const { hosts } = buildStoreKeys(controller.secrets.prefix)
  return (await (await local.redis()).sismember(hosts, hostname)) === 1
}
