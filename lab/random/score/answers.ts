/** netq's answers, from the JSON of its commands. Only released keys are used, so the model may change. */

import type { OutageJson } from '../../../src/protocol/outages/outage-json.ts'
import { PROBE_PORT, type Probe, parseProbe } from '../recording.ts'

/** These are right to fail here: there is one server, no time daemon, and not every node has an agent. */
const EXCLUDED_CHECKS = 'cluster,ntp,coverage'

export interface GateAnswer {
  readonly verdict: string
  readonly findings: readonly {
    readonly section: string
    readonly status: string
    readonly kind: string
    readonly what: string
  }[]
}

/** A telemetry server whose answers are scored. */
export interface ScoredServer {
  /** Runs a read-only command with `json`. */
  ask<T>(...words: string[]): Promise<T>
  wait(ms: number): Promise<void>
  /** Every difference in a table is expected, so only checks and outages decide. */
  beginChange(): Promise<void>
  endChange(): Promise<GateAnswer>
}

export interface AlertAnswer {
  readonly id: string
  readonly state: string
  readonly severity: string
  readonly summary: string
  readonly firedAt: number | null
  readonly update: string | null
  readonly cause: { readonly hostname: string; readonly text: string } | null
  readonly conditions: readonly { readonly name: string }[]
}

export interface ChecksAnswer {
  readonly verdict: string
  readonly checks: readonly {
    readonly check: string
    readonly verdict: string
    readonly failed: number
    readonly applicable: boolean
  }[]
}

export interface Overview extends ChecksAnswer {
  /** Those that have fired. INFO wakes no one, so it is neither a false page nor a sufficient one. */
  readonly alerts: readonly AlertAnswer[]
  readonly outages: readonly OutageJson[]
}

export async function readAlerts(server: ScoredServer, withPending = false): Promise<AlertAnswer[]> {
  const { alerts } = await server.ask<{ alerts: AlertAnswer[] }>('show', 'alerts', 'all')
  return alerts.filter(({ firedAt, severity }) => (withPending || firedAt !== null) && severity !== 'INFO')
}

export async function readOverview(server: ScoredServer): Promise<Overview> {
  const { verdict, checks } = await server.ask<ChecksAnswer>('check', 'all', 'exclude', EXCLUDED_CHECKS)
  const { outages } = await server.ask<{ outages: OutageJson[] }>('show', 'outages')
  return { verdict, checks, alerts: await readAlerts(server), outages }
}

interface Reason {
  readonly code: string
  readonly sentence: string
}

interface TraceDirection {
  readonly paths: readonly {
    readonly verdict: string
    readonly unverified: string | null
    readonly errors: readonly Reason[]
    readonly unknown: readonly Reason[]
    readonly warnings: readonly Reason[]
  }[]
}

export interface TraceAnswer {
  /** `mixed` if some paths deliver and others drop, so that a packet may do either. */
  readonly verdict: 'delivered' | 'dropped' | 'mixed' | 'unknown'
  /** Why it does not deliver. */
  readonly reason: Reason | undefined
  /** True if the request arrives, and the reason is the reply's. */
  readonly isReply: boolean
}

/** A path that ends at a router without an agent has that among its warnings. */
function explainUnknown({ unknown, warnings }: TraceDirection['paths'][number]): readonly Reason[] {
  return unknown.map(
    (reason) =>
      ((reason.code === 'no-cable' || reason.code === 'no-agent') &&
        warnings.find(({ code }) => code === 'gap-crossed')) ||
      reason,
  )
}

/** Traces a ping or a TCP connection, and its reply. */
export async function readTrace(server: ScoredServer, probe: Probe): Promise<TraceAnswer> {
  const { kind, from, to } = parseProbe(probe)
  const packet = kind === 'tcp' ? ['protocol', 'tcp', 'port', String(PROBE_PORT)] : []
  type Reply = TraceDirection & { readonly verdict: TraceAnswer['verdict']; readonly back?: TraceDirection }
  const reply = await server.ask<Reply>('trace', to, 'from', from, ...packet, 'bidir')
  const directions = reply.back ? [reply, reply.back] : [reply]
  const doubted = directions.flatMap(({ paths }) => paths).find(({ unverified }) => unverified)
  if (reply.verdict === 'delivered' && doubted) {
    const reason = doubted.warnings.find(({ sentence }) => sentence === doubted.unverified)
    return { verdict: 'unknown', reason, isReply: false }
  }
  const reasons = directions.map(({ paths }) =>
    paths.flatMap((path) => (reply.verdict === 'dropped' ? path.errors : explainUnknown(path))),
  )
  const mayDeliver = directions.every(({ paths }) => paths.some((path) => path.verdict === 'delivered'))
  const isCertain = directions.some(
    ({ paths }) => paths.length > 0 && paths.every((path) => path.verdict === 'dropped'),
  )
  return {
    verdict: reply.verdict !== 'dropped' || isCertain ? reply.verdict : mayDeliver ? 'mixed' : 'unknown',
    reason: reasons.flat()[0],
    isReply: reasons[0]!.length === 0,
  }
}

export interface ImpactAnswer {
  readonly result: 'survives' | 'reconvergence' | 'degraded' | 'cut' | 'unknown'
  readonly headline: string
  readonly impact: readonly { readonly result: string; readonly code: string; readonly reason: string }[]
}
