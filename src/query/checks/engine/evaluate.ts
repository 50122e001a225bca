import type { AsksTest } from './scope.ts'
import type { Evidence } from './snapshot.ts'
import type { Suppresses } from './suppression.ts'
import type { Check, Counted, Finding, Test, Verdict } from './types.ts'

/** A finding with where and by which test it was made. */
export interface Found extends Finding {
  readonly hostname: string
  readonly test: string
}

interface TestResult {
  readonly number: number
  readonly name: string
  /** `skipped`: it was not asked for, and nothing is said of it. */
  readonly verdict: Verdict | 'skipped'
  readonly judged: number
  readonly failed: number
  readonly unknown: number
}

export interface SuppressedFailure extends Found {
  /** The name of the suppression. */
  readonly by: string
}

export interface Result {
  readonly verdict: Verdict
  /** All nodes that were asked for, whether or not they could be judged. */
  readonly hostnames: readonly string[]
  readonly counts: Readonly<Record<Counted, number>>
  readonly failed: readonly Found[]
  /** What failed, and is not counted. */
  readonly suppressed: readonly SuppressedFailure[]
  readonly unknown: readonly Found[]
  /** The same by each test that could not judge it. */
  readonly open: readonly Found[]
  readonly tests: readonly TestResult[]
}

/** What a check says of these hosts, by the tests that are asked for. */
export function judge(
  check: Check,
  evidence: Evidence,
  hostnames: readonly string[],
  asks: AsksTest,
  suppresses: Suppresses = () => undefined,
): Result {
  const suppressed: SuppressedFailure[] = []
  const counts = (one: Found, number: number) => {
    const by = one.verdict === 'failed' ? suppresses(one, number) : undefined
    if (by !== undefined) suppressed.push({ ...one, by })
    return by === undefined
  }
  const judged = check.tests.flatMap((test, number) => {
    if (!asks(number)) return []
    const all = judgeBy(test, evidence, hostnames)
    return [{ number, ...all, found: all.found.filter((one) => counts(one, number)) }]
  })
  const found = judged.flatMap(({ found }) => found)
  const failed = found.filter(({ verdict }) => verdict === 'failed')
  // What two tests could not judge for the same reason is said once.
  const open = found.filter(({ verdict }) => verdict === 'unknown')
  const unknown = unique(open)
  const nodesOf = (some: readonly Found[]) => new Set(some.map(({ hostname }) => hostname)).size
  const notJudged = new Set(judged.flatMap(({ notJudged }) => notJudged))
  const sum = (of: (one: (typeof judged)[number]) => number) => judged.reduce((all, one) => all + of(one), 0)
  return {
    verdict: verdictOf(
      sum(({ things }) => things),
      failed.length,
      open.length,
    ),
    hostnames,
    counts: {
      nodes: hostnames.length,
      judgedNodes: hostnames.length - notJudged.size,
      failedNodes: nodesOf(failed),
      unknownNodes: nodesOf(unknown),
      // Of tests that judge the same things the most that one has seen.
      things: check.apart ? sum(({ things }) => things) : Math.max(0, ...judged.map(({ things }) => things)),
      failedThings: thingsOf(failed),
      unknownThings: thingsOf(unknown.filter(({ about }) => Object.keys(about).length > 0)),
    },
    failed,
    suppressed,
    unknown,
    open,
    tests: check.tests.map(({ name }, number) => {
      const one = judged.find((other) => other.number === number)
      if (!one) return { number, name, verdict: 'skipped', judged: 0, failed: 0, unknown: 0 }
      const bad = one.found.filter(({ verdict }) => verdict === 'failed').length
      const open = one.found.length - bad
      const verdict = verdictOf(one.things, bad, open)
      return { number, name, verdict, judged: one.things, failed: bad, unknown: open }
    }),
  }
}

function judgeBy(test: Test, evidence: Evidence, hostnames: readonly string[]) {
  const judgeNode = test.judge(evidence)
  const found: Found[] = []
  const notJudged: string[] = []
  let things = 0
  for (const hostname of hostnames) {
    const isStranger = !evidence.knows(hostname)
    const missing = test.needs.find((table) => !evidence.rows(table, hostname))
    if (isStranger || missing) {
      const reason = isStranger ? 'no agent has this name' : evidence.whyUnknown(missing!, hostname)
      found.push({ hostname, test: test.name, verdict: 'unknown', about: {}, reason })
      notJudged.push(hostname)
      continue
    }
    const { of, findings } = judgeNode(hostname)
    things += of
    for (const finding of findings) found.push({ hostname, test: test.name, ...finding })
  }
  return { things, found, notJudged }
}

/** Nothing that was looked at is nothing that has passed. */
function verdictOf(things: number, failed: number, unknown: number): Verdict {
  if (failed > 0) return 'failed'
  return unknown > 0 || things === 0 ? 'unknown' : 'passed'
}

/** What it is about, whatever is wrong with that. */
export const identityOf = ({ hostname, about }: Found) => `${hostname}\t${JSON.stringify(about)}`
const thingsOf = (found: readonly Found[]) => new Set(found.map(identityOf)).size

/** Whatever tests found it: once, if the reason is the same. */
export function unique(found: readonly Found[]): Found[] {
  return [...new Map(found.map((one) => [`${identityOf(one)}\t${one.reason}`, one])).values()]
}
