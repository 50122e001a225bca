import { type ProgressStep, progressSteps } from '../../../contracts/messages/progress.ts'
import { ANONYMOUS_READER_TTL_MS, type ServerClients } from '../../../contracts/protocol/read-access.ts'
import { PROTOCOL_VERSIONS } from '../../../contracts/protocol/version.ts'
import type { HostIdentity } from '../../../store/read/host-identities.ts'
import { naturalCompare } from '../../../text/format/natural-sort.ts'

type MemberClients = readonly (ServerClients & { readonly server: string })[]

/** The clients that a change cuts off, and the gaps in what the servers know about them. */
export interface Lockouts {
  readonly found: readonly ProgressStep[]
  readonly unknown: readonly ProgressStep[]
}

/** Operators have to act on every name, so long lists continue on further lines and are never cut. */
const NAMES_PER_LINE = 50

function toListSteps(
  code: 'agents-without-tls' | 'clear-text-clients',
  names: Iterable<string>,
): ProgressStep[] {
  const sorted = [...new Set(names)].sort(naturalCompare)
  const steps: ProgressStep[] = []
  while (sorted.length > 0)
    steps.push(progressSteps.create(code, { hosts: sorted.splice(0, NAMES_PER_LINE), more: 0 }))
  return steps
}

/** Lists who is affected by refusing clear text. */
export function findClearTextLockouts(hosts: readonly HostIdentity[], members: MemberClients): Lockouts {
  const withoutTls = hosts.filter(({ protocol }) => protocol === PROTOCOL_VERSIONS.initial)
  return {
    found: [
      ...toListSteps(
        'agents-without-tls',
        withoutTls.map(({ hostname }) => hostname),
      ),
      ...toListSteps(
        'clear-text-clients',
        members.flatMap(({ clearText = [] }) => clearText),
      ),
    ],
    unknown: members.flatMap(({ server, clearText, clearTextProblem: problem = 'no reason given' }) =>
      clearText ? [] : progressSteps.create('clear-text-clients-unknown', { server, problem }),
    ),
  }
}

/** Lists who is affected by closing open read access. */
export function findReaderLockouts(members: MemberClients, now: number): Lockouts {
  const toSeconds = (ageMs: number) => Math.floor((now - ageMs) / 1000)
  const byAddress = Map.groupBy(
    members.flatMap(({ anonymous }) => anonymous?.readers ?? []),
    ({ address }) => address,
  )
  const readers = [...byAddress]
    .sort(([a], [b]) => naturalCompare(a, b))
    .map(([address, entries]) =>
      progressSteps.create('anonymous-reader', {
        address,
        queries: entries.reduce((sum, { queries }) => sum + queries, 0),
        lastRead: toSeconds(Math.min(...entries.map(({ idleMs }) => idleMs))),
      }),
    )
  const unknown = members.flatMap(({ server, anonymous, anonymousProblem: problem = 'no reason given' }) => {
    if (!anonymous) return progressSteps.create('readers-unknown', { server, problem })
    const { observedMs, isTruncated: truncated } = anonymous
    if (observedMs >= ANONYMOUS_READER_TTL_MS) return []
    return progressSteps.create('readers-observed-since', { server, since: toSeconds(observedMs), truncated })
  })
  return {
    found: readers.length > 0 ? [...readers, progressSteps.create('readers-need-token')] : [],
    unknown,
  }
}
