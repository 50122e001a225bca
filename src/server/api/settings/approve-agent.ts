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
interface Asked {
  /** A name, or a glob over names. */
  readonly hostname: string
  /** The beginning of the digest of its secret, where an operator named it. */
  readonly digest?: string
  readonly yes: boolean
}

/** What an operator asks for. Throws Declined if it makes no sense; then nothing has changed. */
export function parseAcceptRequest({ hostname, fingerprint, yes }: AcceptAgentRequest): Asked {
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
export async function acceptAgents(parts: CommandDeps, asked: Asked, say: EmitProgress): Promise<number> {
  const { hostname, digest, yes } = asked
  const master = findWritableServer(await pollCluster(parts))?.ip
  if (master === undefined) {
    say(progressSteps.create('none-to-accept-at'))
    return EXIT.indeterminate
  }
  const { pending } = await readEnrollmentStatus(parts, Date.now())
  const fits = createHostMatcher(hostname)
  const fitting = pending.filter(
    (one) => fits(one.hostname) && (digest === undefined || one.digest?.startsWith(digest)),
  )
  const agents = fitting.map((one) => ({ host: one.hostname, digest: one.digest ?? '-' }))
  // Who is named by its fingerprint need not be listed: another may have asked first, or it is still to come.
  const named = digest !== undefined && agents.length === 0 ? digest : undefined
  if (named !== undefined) agents.push({ host: hostname, digest: named })
  if (agents.length === 0) {
    say(progressSteps.create('nobody-asks', { hostname }))
    return EXIT.negative
  }
  if (!yes) {
    for (const one of fitting.filter(({ known }) => known).slice(0, SHOWN))
      say(
        progressSteps.create('name-to-go', {
          hostname: one.hostname,
          ...(one.digest === undefined ? {} : { fingerprint: formatAgentFingerprint(one.digest) }),
          ...(one.address === undefined ? {} : { address: one.address }),
        }),
      )
    if (named !== undefined) {
      const facts = { hostname, fingerprint: formatAgentFingerprint(named) }
      say(
        (await isKnown(parts, hostname))
          ? progressSteps.create('name-to-go', facts)
          : progressSteps.create('host-to-come', facts),
      )
    }
    const fresh = fitting.filter(({ known }) => !known).map((one) => one.hostname)
    if (fresh.length > 0) say(progressSteps.create('hosts-to-come', truncateHostList(fresh)))
    return EXIT_NEEDS_CONFIRMATION
  }
  const changed: string[] = []
  for (let i = 0; i < agents.length; i += MAX_HOSTS_PER_REQUEST)
    changed.push(...(await acceptAt(parts, master, agents.slice(i, i + MAX_HOSTS_PER_REQUEST))).changed)
  const accepted = agents.map(({ host }) => host).filter((host) => !changed.includes(host))
  if (changed.length > 0) say(progressSteps.create('asker-changed', truncateHostList(changed)))
  if (accepted.length > 0) say(progressSteps.create('agents-accepted', truncateHostList(accepted)))
  return changed.length > 0 ? EXIT.negative : EXIT.success
}

/** Of so many a plan says what becomes of their names. */
const SHOWN = 20

function acceptAt(
  parts: CommandDeps,
  master: string,
  agents: readonly { readonly host: string; readonly digest: string }[],
): Promise<EnrollmentOutcome> {
  const edit = { do: 'accept', agents } as const
  return runOnServer(
    parts,
    master,
    () => applyEnrollmentEditLocally(parts, edit),
    (peers) => peers.enrolment(master, edit),
  )
}

async function isKnown({ local, controller }: CommandDeps, hostname: string): Promise<boolean> {
  const { hosts } = buildStoreKeys(controller.secrets.prefix)
  return (await (await local.redis()).sismember(hosts, hostname)) === 1
}
