/** The times by which alerts are decided. docs/reference/alert-rules.md has one table row for each. */

/** The engine and the checks run this often, so the changes of one interval cause one run. */
export const STEP_MS = 500
/** The reports of one change arrive at most this far apart. */
export const SKEW_MS = 2000
/** A lost link, session or path must last this long. Routing converges on a detour sooner. */
export const OUTAGE_WAIT_MS = 3000
/** The pace of what is not urgent: thresholds, the status, and the rewriting of an outage. */
export const REFRESH_MS = 5000
/**
 * A state that has lasted this long is no part of a restart or a bounce. An error then pages, a repair
 * resolves, and what was accepted is expected again.
 */
export const STABLE_MS = 10_000
/** An agent reads what the kernel does not announce this often, and a probe recovers within this time. */
export const AGENT_CYCLE_MS = 15_000
/** Conditions begin together if they are at most this far apart: a cycle, and the time to run it. */
export const ONSET_MS = 20_000
/** After a repair, sessions and routes take this long to return, and their lack is still its effect. */
export const CONVERGENCE_MS = 30_000
/**
 * The time for which further reports are collected. A fault that keeps spreading pages this often, one that
 * keeps changing is stored this often, and partial loss waits this long for the counters of a cable.
 */
export const BATCH_MS = 30_000
/** Without a result for this long, the checks or the engine count as stopped. */
export const STALE_MS = 30_000
/** The effects of a fault, or of a boot, keep arriving for this long. */
export const AFTERMATH_MS = 60_000
/** No page waits longer for its inputs. */
export const PAGE_DEADLINE_MS = 75_000
/** An effect that outlives its fault by this long has a cause of its own. BGP reconnects every 120 s. */
export const LEFTOVER_MS = 120_000
/** What has ended stays in the store for this long, so that queries need not wait for the history. */
export const RETENTION_MS = 15 * 60_000
/** A fault that returns sooner is the same one. A flapping fault that stays, or stays away, has settled. */
export const FLAPPING_PAUSE_MS = 10 * 60_000
