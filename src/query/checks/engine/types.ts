import type { Warning } from '../../../model/messages/warnings.ts'
import type { QuerySpec, StoredRow, Table } from '../../../tables/core/table.ts'
import type { QuerySources } from '../../core/handler.ts'
import type { CheckSnapshot } from './snapshot.ts'

/**
 * A check of the network is a declaration: what it is called, the tables it reads, its tests. A test judges
 * one node after the other, by what is known to be so now. The verdicts, the screen and the JSON follow from
 * that (evaluate.ts, query/checks/handler.ts).
 *
 * There are three verdicts. Where nothing was looked at, nothing has passed: it is unknown.
 */
export type CheckVerdict = 'passed' | 'failed' | 'unknown'

/** What is wrong with one thing that was judged, such as a session, or why it could not be judged. */
export interface TestFinding {
  readonly verdict: 'failed' | 'unknown'
  /** What it is about, by the check's columns. */
  readonly about: Readonly<Record<string, string>>
  /** A few words, without a full stop. */
  readonly reason: string
  /** When what it was judged by changed last, ms since the epoch; undefined: that is not known. */
  readonly since?: number
}

/** What a test made of one node. */
export interface HostOutcome {
  /** How many things there were to judge: those that are unknown count, too. */
  readonly checked: number
  readonly findings: readonly TestFinding[]
}

export interface CheckTest {
  /** As operators name it: `Session Establishment`. */
  readonly name: string
  /** What has to be known of a node before it can be judged. */
  readonly needs: readonly Table[]
  /** It costs much, and is made only where this word, or its number, asks for it. */
  readonly keyword?: string
  /** It judges what has been, and what follows from that: it has no earlier moment at which it began. */
  readonly usesHistory?: true
  /** SQL whose rows it needs (`Evidence.selected`). */
  readonly query?: string
  /**
   * Prepares what is the same for all nodes, and returns what judges one. Only nodes of which all that it
   * needs is known are given to that.
   */
  createEvaluator(snapshot: CheckSnapshot): (hostname: string) => HostOutcome
}

/** What can be counted of a check. `things` are what the tests judge: sessions, links, ports. */
export type SummaryCounter =
  | 'nodes'
  | 'judgedNodes'
  | 'failedNodes'
  | 'unknownNodes'
  | 'things'
  | 'failedThings'
  | 'unknownThings'

export interface CheckDefinition {
  readonly line: QuerySpec
  /** It judges the telemetry servers, as they are now, and no node. */
  readonly target?: 'servers'
  /** The tables that it reads, those of the far ends among them. */
  readonly reads: readonly Table[]
  /** Between Hostname and Reason: the head, and the key of `about` and of the JSON. */
  readonly columns: readonly (readonly [head: string, key: string])[]
  /** The line that comes first: the words of NetQ 1.x, its keys in JSON, and what is counted. */
  readonly summary: readonly (readonly [label: string, key: string, counted: SummaryCounter])[]
  readonly tests: readonly CheckTest[]
  /** Each test judges things of its own, such as sensors of one type; else all judge the same. */
  readonly hasDisjointTests?: true
  /** Whether it judges by what operators have said: the same with that. */
  prepare?(sources: QuerySources): Promise<CheckDefinition>
  /** Why it has nothing to judge by. */
  readonly missingInput?: Warning
  /** What is to be judged besides the nodes that have an agent. */
  listExtraNodes?(hasAgent: (name: string) => boolean): readonly string[]
}

/** The first line of a check of sessions. */
export const SESSION_SUMMARY_FIELDS: CheckDefinition['summary'] = [
  ['Total Nodes', 'checkedNodeCount', 'nodes'],
  ['Failed Nodes', 'failedNodeCount', 'failedNodes'],
  ['Unknown Nodes', 'unknownNodeCount', 'unknownNodes'],
  ['Total Sessions', 'totalSessionCount', 'things'],
  ['Failed Sessions', 'failedSessionCount', 'failedThings'],
]

/** What a test makes of the rows of a node that it judges one by one: undefined where a row is right. */
export function evaluateRows(
  rows: readonly StoredRow[],
  evaluate: (stored: StoredRow) => Omit<TestFinding, 'since'> | undefined,
): HostOutcome {
  const findings = rows.flatMap((stored) => {
    const finding = evaluate(stored)
    return finding ? [{ ...finding, since: stored.agentTime }] : []
  })
  return { checked: rows.length, findings }
}
