/**
 * A check is a declaration of its name, tables and tests. Each test evaluates one node at a time against a
 * snapshot. The verdict, text and JSON are derived from the findings (evaluate.ts, ../handler.ts).
 */

import type { Loss } from '../../network/expectations/baseline.ts'
import type { PartialTableLoader } from '../../network/state/network-model.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import type { ExamplePath } from '../../protocol/alerts/condition.ts'
import type { Diagnosis, PortName } from '../../protocol/alerts/diagnosis.ts'
import type { Severity } from '../../protocol/alerts/notifications.ts'
import type { QueryWarning } from '../../protocol/messages/query-warnings.ts'
import type { StoreHealth } from '../../protocol/read-model.ts'
import type { QuerySpec, Row, Table } from '../../tables/core/table.ts'
import type { CheckSources } from './sources.ts'

/** A check that evaluated nothing is `unknown`, never `passed`. */
export type CheckVerdict = 'passed' | 'failed' | 'unknown'

/** An item, such as a session, that failed or could not be checked. */
export interface TestFinding {
  readonly verdict: 'failed' | 'unknown'
  /**
   * Set on an unknown item that a healthy network can have for good, such as a link to a host without lldpd.
   * It is listed as not checked, with a warning, but leaves the verdict of the check to the other items.
   */
  readonly isAdvisory?: true
  /**
   * Makes a failure a note, which is only listed: it loses no traffic and many networks have it by design, or
   * another failure has its effects.
   */
  readonly isHarmless?: true
  /** Set on the note for a port that seems unused, but may have had a link before this model began. */
  readonly isUnusedPort?: true
  /** Set on an unknown item that waits for the next poll of a device. The monitor repeats the test. */
  readonly isPending?: true
  /**
   * Set on an unknown item that stands for what a node has left out, such as a device's skipped entries. The
   * other items were evaluated, so it keeps no alert open.
   */
  readonly isRemainder?: true
  /**
   * Set on an unknown item that netq could have evaluated but for a bound of its own. The check then warns
   * and does not pass, and the monitor raises an alert. A `deadline` may not recur, so the test runs again at
   * once. Until it finishes, it clears no alert. A path that ends in `not-read` counts as one.
   */
  readonly cutShortBy?: 'limit' | 'deadline'
  /** Identifies the item, keyed like the check's columns. */
  readonly about: Readonly<Record<string, string>>
  /** Identifies its condition in place of `about`, for a check without columns. It is not shown. */
  readonly subject?: string
  /** A short phrase without a final period. Suppressions can match it, so a change needs an upgrade step. */
  readonly reason: string
  /** When the underlying data last changed, in ms since the epoch. */
  readonly since?: number
  /** For a path: the code of the reason that it ends. */
  readonly pathStop?: { readonly code: string }
  readonly examplePath?: ExamplePath
  /** What has to leave the baseline for the finding to end. `about.lossId` then identifies it. */
  listLosses?(): readonly Loss[]
  /** The pairs that it sums up, so that a comparison sees it grow. */
  listPairs?(): readonly PairList[]
  /** The node at the other end, if no column names it. */
  readonly peer?: string
  /** The further nodes that the reason names. */
  readonly namedNodes?: readonly string[]
  /** For measured loss: only a change on these nodes, and to these ports if they are set, can explain it. */
  readonly suspects?: { readonly hostnames: readonly string[]; readonly ports?: readonly PortName[] }
  /** The addresses of the other VTEPs that the finding is about. */
  readonly remoteVteps?: readonly string[]
  /**
   * Splits a failure that sums up several objects, so that an old one does not hide a new one from alerts.
   */
  listParts?(): readonly FindingPart[]
}

export type PairList = readonly [destination: unknown, sources: Iterable<unknown>]

/** One failed object of a finding. It becomes a condition. */
export interface FindingPart {
  /** Identifies it within its test and its host. A gap or a probe has no host, because its blame can move. */
  readonly subject: string
  /** These default to those of the finding. */
  readonly hostname?: string
  readonly finding?: TestFinding
  readonly interface?: string
  /** Replaces that of the check. */
  readonly severity?: Severity
  readonly diagnosis: Diagnosis
  /** The ports at which its packets go out of sight. Their last neighbors become its `remoteNodes`. */
  readonly exits?: readonly PortName[]
}

/** The outcome of one test on one node. */
export interface HostTestOutcome {
  /** The number of items, including unknown ones. */
  readonly checked: number
  readonly findings: readonly TestFinding[]
  /** The number of further items, for which a polled device does not provide the input. */
  readonly notApplicable?: number
  /** Those of them that may be failing. They are not shown, but their alerts stay as they are. */
  readonly undecided?: readonly TestFinding['about'][]
}

export interface CheckTest {
  /** For example `Session Establishment`. It is a key in the `numbered` JSON output. */
  readonly name: string
  /** Tables that must be current on a node. The test does not apply to a device that does not provide one. */
  readonly needs: readonly Table[]
  /** Tables that the test reads on only some nodes. They are also in the check's `reads`. */
  readonly reads?: readonly Table[]
  /** A node's outcome depends only on the rows that its own evaluation reads, so it can be reused. */
  readonly isLocal?: true
  /** The result may change for this long after the rows do, because the test ignores recent ones. */
  readonly settleMs?: number
  /** Its failures are not urgent, so in a large network it runs after the other tests, and less often. */
  readonly isDeferred?: true
  /** For expensive tests: run only if this keyword or the test's number is given. */
  readonly keyword?: string
  /** The test evaluates a time range, so `explain` cannot search for the start of its failures. */
  readonly usesHistory?: true
  /** It evaluates real packets. It reads paths only to locate a loss, and needs no baseline. */
  readonly isMeasured?: true
  /** The SQL of a custom check. */
  readonly query?: string
  /**
   * Loads data that is not in a table, for `NetworkState.getLoaded`. It runs once for all selected tests
   * that declare it.
   */
  load?(snapshot: NetworkState, sources: CheckSources, tests: CheckTest[]): Promise<unknown>
  readonly selectRows?: PartialTableLoader
  /**
   * Does the work shared by all nodes and returns the per-node evaluator. That is called only for nodes with
   * all tables in `needs`.
   * @param hostnames the selected nodes; defaults to all
   */
  createEvaluator(
    snapshot: NetworkState,
    hostnames?: readonly string[],
  ): (hostname: string) => HostTestOutcome
}

/** True for a test whose verdict rests on selected rows of the large tables. */
export const predictsPaths = ({ selectRows, isMeasured }: CheckTest): boolean =>
  selectRows !== undefined && !isMeasured

/** Items are what the tests evaluate: sessions, links or ports. */
export type SummaryCounter = 'nodes' | `${'checked' | 'failed' | 'unknown'}${'Nodes' | 'Items'}`

/** A table that a check shows besides its findings. It has no effect on the verdict. */
export interface CheckListing {
  /** Its key in JSON. */
  readonly name: string
  readonly title: string
  /** The headers, by the key in each row. */
  readonly columns: Readonly<Record<string, string>>
  /** JSON omits it while it is empty. */
  readonly isOptional?: true
  /** @param giveWay lets the checks behind alerts run in between */
  list(
    snapshot: NetworkState,
    hostnames: readonly string[],
    giveWay: () => Promise<void> | undefined,
  ): Promise<ListedRows>
}

export interface ListedRows {
  readonly rows: readonly Readonly<Record<string, string | null>>[]
  readonly total: number
}

export interface CheckDefinition {
  readonly line: QuerySpec
  /** Set if the check evaluates the telemetry servers, live, instead of nodes. */
  readonly target?: 'servers'
  /** Includes the tables read on peers. */
  readonly reads: readonly Table[]
  /** The headers of the columns between Hostname and Reason, by their key in `about` and in JSON. */
  readonly columns: Readonly<Record<string, string>>
  /**
   * The columns whose values change while a failure stays the same, such as a count. A finding that has one
   * is identified by its other columns and its reason.
   */
  readonly detailColumns?: readonly string[]
  /** The items whose removal `against` reports, since no test sees an item that is gone. */
  readonly inventory?: {
    readonly table: Table
    readonly noun: string
    toSubject(row: Row): TestFinding['about']
    /** Identifies an item; by default, the table's key does. */
    toKey?(row: Row): string
  }
  /** The summary line: the NetQ 1.x label, the JSON key and the counter of each field. */
  readonly summary: readonly (readonly [label: string, key: string, counter: SummaryCounter])[]
  readonly tests: readonly CheckTest[]
  readonly listing?: CheckListing
  /** Set if each test covers different items, such as one sensor type, so that their counts add up. */
  readonly hasDisjointTests?: true
  /** Set if the check applies to any network with ports, even if LLDP finds no link to evaluate. */
  readonly appliesToEveryPort?: true
  /** Loads operator-supplied input, such as the blueprint, and returns the check with its tests. */
  prepare?(sources: CheckSources): Promise<CheckDefinition>
  /** Set if that input is not configured. */
  readonly missingInput?: QueryWarning
  /**
   * Returns the limits of the baseline, which cut short every test that `predictsPaths`. They get no warning
   * apart from those of `listWarnings`.
   */
  listLimits?(snapshot: NetworkState): readonly string[]
  /** Returns remarks that do not affect the verdict. `check all` shows only those about the baseline. */
  listWarnings?(
    health: StoreHealth,
    snapshot: NetworkState,
    failed: readonly TestFinding[],
  ): readonly QueryWarning[]
  /** Returns nodes to evaluate in addition to those with an agent. */
  listExtraNodes?(hasAgent: (name: string) => boolean): readonly string[]
}

export const NODE_SUMMARY_COUNTERS: CheckDefinition['summary'] = [
  ['Total Nodes', 'checkedNodeCount', 'nodes'],
  ['Failed Nodes', 'failedNodeCount', 'failedNodes'],
  ['Unknown Nodes', 'unknownNodeCount', 'unknownNodes'],
]

export const SESSION_SUMMARY_COUNTERS: CheckDefinition['summary'] = [
  ...NODE_SUMMARY_COUNTERS,
  ['Total Sessions', 'totalSessionCount', 'checkedItems'],
  ['Failed Sessions', 'failedSessionCount', 'failedItems'],
]

export const CHECK_VERDICTS: readonly CheckVerdict[] = ['passed', 'failed', 'unknown']
