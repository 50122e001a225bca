import { formatAge } from '../../../base/text/format/duration.ts'
import { naturalCompare } from '../../../base/text/format/natural-sort.ts'
import { formatTable } from '../../../base/text/format/table.ts'
import { formatAgentFingerprint } from '../../../base/text/net/fingerprint.ts'
import { formatIsoSeconds } from '../../../base/text/parse/time.ts'
import { REVOKED_OWNER } from '../../../protocol/access/agent-login.ts'
import { POLLED_OWNER } from '../../../protocol/poller/poll-status.ts'
import type { PendingAgent } from '../../../protocol/read-model.ts'
import { ENROLLMENT_MODE_DESCRIPTIONS } from '../../../protocol/values/enrollment-modes.ts'
import { MAX_PENDING_AGENTS, PENDING_AGENT_TTL_MS } from '../../../settings/enrollment/schema.ts'
import { readUnacceptedHosts } from '../../../store/read/acceptance.ts'
import { parsePendingAgents } from '../../../store/read/reader.ts'
import { readEnrollmentSettings } from '../../../store/settings/read.ts'
import { type LocalStoreDeps, openLocalStore, type SettingView } from '../../core/forward-to-master.ts'

const SHA1_HEX_LENGTH = 40

/** The enrollment mode, its tokens, and the agents that are unaccepted, pending or pre-approved. */
interface EnrollmentStatus extends Awaited<ReturnType<typeof readEnrollmentSettings>> {
  readonly pending: readonly (PendingAgent & { readonly known: boolean })[]
  /** The unaccepted hosts that an agent holds. */
  readonly unaccepted: readonly { readonly hostname: string; readonly digest: string }[]
  /** Agents that were approved by fingerprint and have not connected yet. */
  readonly expected: readonly { readonly hostname: string; readonly digest: string }[]
}

/** Builds the output of `netq show enrollment`. */
export async function fetchEnrollmentView(deps: LocalStoreDeps): Promise<SettingView> {
  const now = Date.now()
  const enrollment = await readEnrollmentStatus(deps, now)
  return { json: () => toEnrollmentJson(enrollment), text: () => formatEnrollment(enrollment, now) }
}

/** Reads from the local replica, omitting pending agents that have not retried for ten minutes. */
export async function readEnrollmentStatus(deps: LocalStoreDeps, now: number): Promise<EnrollmentStatus> {
  const store = await openLocalStore(deps)
  const { redis, keys } = store
  const [{ choice, tokens }, pendingHash, owners, agents, marked] = await Promise.all([
    readEnrollmentSettings(store),
    redis.hgetall(keys.asking),
    redis.hgetall(keys.owners),
    redis.smembers(keys.hosts),
    readUnacceptedHosts(store),
  ])
  const known = new Set(agents)
  const pending = parsePendingAgents(pendingHash).filter(({ asked }) => now - asked < PENDING_AGENT_TTL_MS)
  const expected = Object.entries(owners)
    .filter(([, digest]) => digest !== POLLED_OWNER && digest !== REVOKED_OWNER)
    .filter(
      ([hostname, digest]) =>
        digest.length < SHA1_HEX_LENGTH || !(known.has(hostname) || marked.has(hostname)),
    )
    .map(([hostname, digest]) => ({ hostname, digest }))
  return {
    choice,
    tokens: tokens.sort((a, b) => naturalCompare(a.name, b.name)),
    pending: pending.map((agent) => ({ ...agent, known: known.has(agent.hostname) })),
    unaccepted: [...marked]
      .flatMap(([hostname, digest]) => (digest ? { hostname, digest } : []))
      .sort((a, b) => naturalCompare(a.hostname, b.hostname)),
    expected: expected.sort((a, b) => naturalCompare(a.hostname, b.hostname)),
  }
}

const toAgentJson = ({ hostname, digest }: EnrollmentStatus['expected'][number]) => ({
  hostname,
  fingerprint: formatAgentFingerprint(digest),
})

function toEnrollmentJson({ choice, tokens, pending, unaccepted, expected }: EnrollmentStatus) {
  return {
    enrolment: choice,
    tokens: tokens.map(({ name, created, by, until }) => ({
      name,
      created: created / 1000,
      by,
      ...(until && { until: until / 1000 }),
    })),
    asking: pending.map(({ hostname, known, since, asked: lastAttempt, digest, address }) => ({
      hostname,
      known,
      since: since / 1000,
      lastAsked: lastAttempt / 1000,
      address: address ?? null,
      fingerprint: formatAgentFingerprint(digest),
    })),
    unaccepted: unaccepted.map(toAgentJson),
    expected: expected.map(toAgentJson),
  }
}

function formatEnrollment(
  { choice, tokens, pending, unaccepted, expected }: EnrollmentStatus,
  now: number,
): string {
  const sections = [`${ENROLLMENT_MODE_DESCRIPTIONS[choice]} (${choice})\n`]
  if (tokens.length > 0) {
    const expires = tokens.some(({ until }) => until)
    const formatExpiry = (until?: number) =>
      until ? (until > now ? formatIsoSeconds(until) : 'expired') : 'never'
    const rows = tokens.map(({ name, created, by, until }) => [
      name,
      `${formatAge(now - created)} ago`,
      by,
      ...(expires ? [formatExpiry(until)] : []),
    ])
    sections.push(`\n${formatTable(['Token', 'Made', 'By', ...(expires ? ['Expires'] : [])], rows)}`)
  }
  if (unaccepted.length > 0) {
    const rows = unaccepted.map(({ hostname, digest }) => [hostname, formatAgentFingerprint(digest)])
    const table = formatTable(['Unaccepted Host', 'Fingerprint'], rows)
    sections.push(`\n${table}To accept a host, run: netq accept agent <hostname>\n`)
  }
  if (expected.length > 0) {
    const rows = expected.map(({ hostname, digest }) => [hostname, formatAgentFingerprint(digest)])
    sections.push(`\n${formatTable(['Accepted, Not Here Yet', 'Fingerprint'], rows)}`)
  }
  if (pending.length === 0) return `${sections.join('')}\nNo agents are pending approval.\n`
  const rows = pending.map(({ hostname, known, since, asked: lastAttempt, digest, address }) => [
    ...[hostname, known ? 'a hostname already in use' : 'enrollment', formatAge(now - since)],
    ...[`${formatAge(now - lastAttempt)} ago`, address ?? '-', formatAgentFingerprint(digest)],
  ])
  const headers = ['Hostname', 'Asks For', 'Since', 'Last Asked', 'Says It Is At', 'Fingerprint']
  const command = 'netq accept agent <hostname>'
  sections.push(`\n${formatTable(headers, rows)}To approve an agent, run: ${command}\n`)
  if (pending.length >= MAX_PENDING_AGENTS)
    sections.push(
      `The pending list is full; additional agents are not shown. To approve one, run: ${command} fingerprint <fingerprint>\n`,
    )
  return sections.join('')
}
