import { setTimeout as delay } from 'node:timers/promises'
import { errorMessage } from '../../base/platform/log.ts'
import { formatDuration } from '../../base/text/format/duration.ts'
import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { stripPeriod } from '../../base/text/format/plurals-and-periods.ts'
import { formatShortList } from '../../base/text/format/short-list.ts'
import { truncatePrintable } from '../../base/text/format/table.ts'
import { callRoute } from '../../http/client/call-route.ts'
import { type ChangeJson, type PlannedChange, toChangeJson } from '../../protocol/change-gate/change.ts'
import {
  createChangeRefusal,
  type EndRequest,
  type EvaluationReply,
  type EvaluationRequest,
  endRequestSchema,
  evaluationReplySchema,
  MAX_PATTERNS,
  parseChangeRequest,
  type SettlingReply,
} from '../../protocol/change-gate/requests.ts'
import { computeHeartbeatTimeoutMs } from '../../protocol/core/heartbeat-timing.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import { runQueryRoute } from '../../protocol/query/routes.ts'
import { EVALUATE_CHANGE_QUERY } from '../../protocol/query/specs.ts'
import { changeSetting } from '../../settings/changes/schema.ts'
import { buildReplaceEdit } from '../../settings/registry.ts'
import { writeSetting } from '../core/forward-to-master.ts'
import { readAgents } from '../core/host-patterns.ts'
import { awaitMasterTime, type ChangeCaller, type ChangeGateDeps, requireChange } from './records.ts'

/** Clients wait for 60 s, which must also allow for the last evaluation. */
const MAX_HOLD_MS = 20_000
const EVALUATION_TIMEOUT_MS = 55_000
/** An agent that reconnects sends a heartbeat first, and then its spool. */
const DELIVERY_MS = 1000
const MAX_PAUSE_MS = 5000

/**
 * Waits for a while for the network to settle. If it does, or the time is up, stores the report and closes
 * the window. Until then nothing is written, so a client that goes away leaves the change open.
 */
export async function endChange(
  deps: ChangeGateDeps,
  body: object,
  caller: ChangeCaller,
): Promise<ChangeJson | SettlingReply> {
  const request = parseChangeRequest(endRequestSchema, body)
  const { name, settle: settleMs } = request
  const holdUntil = performance.now() + MAX_HOLD_MS
  let reason = `the network must be quiet for ${formatDuration(settleMs)}`
  let heardAt: number | undefined
  for (;;) {
    const now = await awaitMasterTime(deps)
    const change = await requireChange(deps, name)
    // After a failover, the new master's clock may be behind.
    const since = request.since === undefined ? Math.max(now, change.time) : Math.round(1000 * request.since)
    if (since < change.time)
      throw createChangeRefusal(`Change ${name} began after this wait did. End it again`)
    if (change.report && (!request.again || change.report.time > since)) return closeChange(deps, change)
    const patterns = mergePatterns(change, request)
    const isFinal = now - since >= request.timeout
    if (request.since === undefined || performance.now() > holdUntil || !caller.isConnected())
      return { state: 'settling', since: since / 1000, reason }
    const silentAgents = await describeSilentAgents(deps, since, now)
    if (silentAgents) reason = silentAgents
    else heardAt ??= now
    if (!isFinal && (silentAgents || now - since < settleMs)) continue
    const startedAt = performance.now()
    const deliveredAt = (heardAt ?? since) + DELIVERY_MS
    const reply = await evaluate(deps, {
      name,
      ...patterns,
      since,
      settleMs,
      deliveredAt,
      silentAgents,
      isFinal,
    })
    if ('reason' in reply) {
      reason = reply.reason
      // Other history queries share the thread.
      await delay(Math.min(performance.now() - startedAt, MAX_PAUSE_MS))
    } else if (caller.isConnected()) {
      const ended = { ...change, ...patterns, report: reply.report }
      const { outcome } = await writeSetting(
        deps,
        'configuration',
        buildReplaceEdit(changeSetting, ended, change),
      )
      if (outcome === 'OK') return closeChange(deps, ended)
    }
  }
}

async function closeChange(deps: ChangeGateDeps, change: PlannedChange): Promise<ChangeJson> {
  await deps.windows.close(change).catch((error: unknown) => {
    throw new ApiError(
      apiErrors.create('change-still-silenced', { name: change.name, problem: toProblem(error) }),
    )
  })
  return toChangeJson(change)
}

function mergePatterns(change: PlannedChange, request: EndRequest) {
  const merge = (key: 'expect' | 'ignore') => {
    const merged = [...new Set([...change[key], ...request[key]])]
    if (merged.length <= MAX_PATTERNS) return merged
    throw createChangeRefusal(`A change can ${key} at most ${MAX_PATTERNS} patterns. Use wildcards`)
  }
  return { expect: merge('expect'), ignore: merge('ignore') }
}

/** A node that the change has cut off looks quiet and Fresh, until its agent has missed three heartbeats. */
async function describeSilentAgents(
  deps: ChangeGateDeps,
  since: number,
  now: number,
): Promise<string | undefined> {
  const names = (await readAgents(deps))
    .filter(({ seen, info }) => now - seen <= computeHeartbeatTimeoutMs(info.heartbeatMs))
    // The heartbeats of a polled device go on while its polls fail.
    .filter(({ seen, info: { device } }) =>
      device ? device.state === 'ok' && (device.answered ?? 0) < since : seen < since,
    )
    .map(({ hostname }) => hostname)
  return names.length > 0 ? `no heartbeat yet from ${formatShortList(names.sort(naturalCompare))}` : undefined
}

async function evaluate({ paths }: ChangeGateDeps, request: EvaluationRequest): Promise<EvaluationReply> {
  const query = { question: EVALUATE_CHANGE_QUERY, args: { request: JSON.stringify(request) } }
  try {
    return await callRoute(paths.netqdSocket, runQueryRoute, query, EVALUATION_TIMEOUT_MS, {
      schema: evaluationReplySchema,
    })
  } catch (error) {
    const problem = toProblem(error)
    if (request.isFinal)
      throw new ApiError(apiErrors.create('change-not-evaluated', { name: request.name, problem }))
    return { reason: `netqd gave no result: ${problem}` }
  }
}

const toProblem = (error: unknown) => stripPeriod(truncatePrintable(errorMessage(error), 500))
