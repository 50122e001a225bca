import { isDeepStrictEqual } from 'node:util'
import { EXIT } from '../../model/messages/exit.ts'
import type { Warning } from '../../model/messages/warnings.ts'
import { toCheckName } from '../../model/queries/check-specs.ts'
import { linkTable } from '../../tables/link/link.ts'
import { lldpTable } from '../../tables/link/lldp.ts'
import { formatTable } from '../../text/format/table.ts'
import { formatIsoSeconds } from '../../text/parse/time.ts'
import type { QueryParams, QuerySources } from '../core/handler.ts'
import { createEnumSchema, stringSchema } from '../core/json-schema.ts'
import { parseAgainstTime } from '../core/time-range.ts'
import { type Found, identityOf, type Result, unique } from './engine/evaluate.ts'
import { type Judgement, judgement } from './engine/run.ts'
import type { Evidence } from './engine/snapshot.ts'
import type { Check } from './engine/types.ts'

/** What has become of a thing that a check judged at two moments, the worst first. */
const FATES = ['new', 'not judged then', 'not judged any more', 'still failing', 'healed'] as const
type Fate = (typeof FATES)[number]
/** It is counted only where there is any: most pasts know the earlier moment. */
const SELDOM: Fate = 'not judged then'

interface Fated {
  readonly fate: Fate
  readonly found: Found
}

interface Compared extends Fated {
  readonly check: string
}

/** What failed then and what fails now: whether a change of the network did harm. */
export interface Comparison {
  readonly text: string
  readonly records: readonly object[]
  /** What is to be known of then. */
  readonly notes: readonly Warning[]
  /** 1 if something fails that did not, 2 if that cannot be said of something, or of anything. */
  readonly exit: number
}

export const comparedSchema = {
  type: 'array',
  items: {
    type: 'object',
    properties: {
      ...{
        change: createEnumSchema(...FATES),
        check: stringSchema,
        hostname: stringSchema,
        what: stringSchema,
        reason: stringSchema,
        test: stringSchema,
      },
    },
  },
  description: 'only with against: what is different from then',
}

/**
 * Judges by the same tests as they were at an earlier moment, and says what is different now.
 * @param judgement what these checks say now
 */
export async function against(
  checks: readonly Check[],
  { results, evidence, notes }: Judgement,
  asked: QueryParams,
  from: QuerySources,
  at: number,
): Promise<Comparison> {
  const then = parseAgainstTime(asked, at)
  const before = await judgement(checks, asked, { ...from, store: from.history.openAt(then, at) }, then)
  const compared = checks
    .flatMap(({ line }, i) =>
      fates(before.results[i]!, results[i]!, evidence).map((one) => ({
        ...{ check: toCheckName(line), ...one },
      })),
    )
    .sort((a, b) => FATES.indexOf(a.fate) - FATES.indexOf(b.fate))
  const count = (fate: Fate) => compared.filter((one) => one.fate === fate).length
  const nothing = results.every(({ counts }) => counts.things === 0)
  const isOpen = nothing || count('not judged then') + count('not judged any more') > 0
  return {
    text: screenOf(compared, then, nothing),
    records: compared.map(comparedRecord),
    notes: before.notes.filter((note) => notes.every((one) => !isDeepStrictEqual(one, note))),
    exit: count('new') > 0 ? EXIT.negative : isOpen ? EXIT.indeterminate : EXIT.success,
  }
}

/**
 * By each test: what failed before and does not now has healed only if the same test judged it now, whatever
 * another one cannot judge.
 */
function fates(before: Result, now: Result, evidence: Evidence): Fated[] {
  // What is suppressed has not healed by that, and is not new when the suppression ends.
  const failed = among([...before.failed, ...before.suppressed])
  const fails = among([...now.failed, ...now.suppressed])
  const wasOpen = among(before.open)
  const isOpen = among(now.open)
  const fateOfFailure = (found: Found): Fate => {
    if (failed(found)) return 'still failing'
    // It may have failed for weeks.
    return withItsHost(wasOpen, found) ? 'not judged then' : 'new'
  }
  return [
    ...now.failed.map((found): Fated => ({ found, fate: fateOfFailure(found) })),
    ...unique(now.open.filter((found) => !wasOpen(found))).map(
      (found): Fated => ({ found, fate: 'not judged any more' }),
    ),
    ...before.failed.flatMap((found): Fated[] => {
      if (fails(found)) return []
      if (evidence.heard(found.hostname) === undefined)
        return [{ found: { ...found, reason: 'no agent has this name' }, fate: 'not judged any more' }]
      if (isCut(found, evidence))
        return [{ found: { ...found, reason: 'nobody is heard there by LLDP' }, fate: 'not judged any more' }]
      // The whole host cannot be judged, or this alone: it is among those above.
      return withItsHost(isOpen, found) ? [] : [{ found, fate: 'healed' }]
    }),
  ]
}

/** Whether that is so of its whole host, or of this alone. */
const withItsHost = (isSo: (found: Found) => boolean, found: Found) =>
  isSo({ ...found, about: {} }) || isSo(found)

/** Whether it is about both ends of a cable that is gone: nothing is compared there, and nothing mended. */
function isCut({ hostname, about }: Found, evidence: Evidence): boolean {
  const heard = about.peerInterface === undefined ? undefined : evidence.rows(lldpTable, hostname)
  // A blueprint may call a port by its MAC address, and has failed by itself where nobody is heard.
  const isPort = evidence.rowsWith(linkTable, hostname, 'interface', about.interface).length > 0
  return isPort && heard?.every(({ row }) => row.interface !== about.interface) === true
}

/** Whether the same test found the same thing among these. */
function among(all: readonly Found[]): (found: Found) => boolean {
  const named = (found: Found) => `${found.test}\t${identityOf(found)}`
  const names = new Set(all.map(named))
  return (found) => names.has(named(found))
}

function screenOf(compared: readonly Compared[], then: number, nothing: boolean): string {
  const counts = FATES.flatMap((fate) => {
    const { length } = compared.filter((one) => one.fate === fate)
    return length === 0 && fate === SELDOM ? [] : `${length} ${fate}`
  })
  const summary = `Compared with ${formatIsoSeconds(then)}: ${counts.join(', ')}.\n`
  if (nothing) return `${summary}There was nothing to judge.\n`
  if (compared.length === 0) return summary
  const cells = compared.map((one) => Object.values(comparedRecord(one)).slice(0, 5))
  return `${summary}\n${formatTable(['Change', 'Check', 'Hostname', 'What', 'Reason'], cells)}`
}

const comparedRecord = ({ fate, check, found: { hostname, about, reason, test } }: Compared) => ({
  ...{ change: fate, check, hostname, what: Object.values(about).join(' ') || '-', reason, test },
})
