import { setTimeout as delay } from 'node:timers/promises'
import { errorMessage } from '../../base/platform/log.ts'
import { formatDuration } from '../../base/text/format/duration.ts'
import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { stripPeriod } from '../../base/text/format/plurals-and-periods.ts'
import { formatShortList } from '../../base/text/format/short-list.ts'
import { truncatePrintable } from '../../base/text/format/table.ts'
import { callRoute } from '../../http/client/call-route.ts'
import {
  ABANDONED_AFTER_MS,
  type ChangeJson,
  type PlannedChange,
  toChangeJson,
} from '../../protocol/change-gate/change.ts'
import { namesRemoval } from '../../protocol/change-gate/declarations.ts'
import { parseFindingPattern } from '../../protocol/change-gate/patterns.ts'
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
import type { RecordWrite } from '../../settings/configuration-edit.ts'
import { buildReplaceEdit } from '../../settings/registry.ts'
import { writeSetting } from '../core/forward-to-master.ts'
import { readAgents } from '../core/host-patterns.ts'
import { acceptRemoval, fetchDeclaredAddresses, isDeclared, planAcceptanceWrite } from './acceptance.ts'
import { awaitMasterTime, type ChangeCaller, type ChangeGateDeps, requireChange } from './records.ts'

/** Clients wait for 60 s, which must also allow for the last evaluation. */
const MAX_HOLD_MS = 20_000
const EVALUATION_TIMEOUT_MS = 55_000
/** An agent that reconnects sends a heartbeat first, and then its spool. */
const DELIVERY_MS = 1000
const MAX_PAUSE_MS = 5000
/** With 1,000 agents, the checks read the acceptances every 5 s. Only then can an outage be accepted. */
const ACCEPTANCE_DELAY_MS = 7000
/** The last evaluation, and the edit of the baseline, begin when the time is up. */
const OVERTIME_MS = 180_000

/**
 * Accepts the patterns, and waits for a while for the network to settle. If it does, or the time is up,
 * accepts the declared removals, stores the report and closes the window. In that order, no removal pages.
 * A client that goes away before that leaves the change open.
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
    const patterns = mergePatterns(change, request, caller)
    const isFinal = now - since >= request.timeout
    const until = since + request.timeout + OVERTIME_MS
    const declared = caller.mayAccept
      ? await declarePatterns(deps, change, patterns, { user: caller.user, until })
      : 'stored'
    if (typeof declared === 'object') reason = describeFailure(name, declared.error, isFinal)
    if (request.since === undefined || performance.now() > holdUntil || !caller.isConnected())
      return { state: 'settling', since: since / 1000, reason }
    if (declared !== 'stored') continue
    const silentAgents = await describeSilentAgents(deps, since, now)
    if (silentAgents) reason = silentAgents
    else heardAt ??= now
    if (!isFinal && (silentAgents || now - since < settleMs)) continue
    const startedAt = performance.now()
    const delayMs = request.expect.some(isRemovalPattern) ? ACCEPTANCE_DELAY_MS : 0
    const acceptedAt = since + Math.min(delayMs, request.timeout / 2)
    const deliveredAt = Math.max((heardAt ?? since) + DELIVERY_MS, acceptedAt)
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
      const { report, removal } = reply
      const ended = { ...change, ...patterns, report }
      try {
        if (removal) await acceptRemoval(deps, change, removal, { user: caller.user, time: report.time })
      } catch (error) {
        const problem = `its removals were not accepted: ${toProblem(error)}`
        throw new ApiError(apiErrors.create('change-not-evaluated', { name, problem }))
      }
      if (await replaceChange(deps, ended, change, await planAcceptanceWrite(deps, change)))
        return closeChange(deps, ended)
    }
  }
}

const isRemovalPattern = (text: string) => namesRemoval(parseFindingPattern(text))

/**
 * Makes the acceptable patterns those of the change's acceptance. After a write, read the change again.
 * A change that has ended accepts only removals, or each `again` would resolve and repeat its pages.
 */
async function declarePatterns(
  deps: ChangeGateDeps,
  change: PlannedChange,
  { expect: declared, acceptable }: ReturnType<typeof mergePatterns>,
  { user, until: waitEnd }: { readonly user: string; readonly until: number },
): Promise<'stored' | 'written' | { readonly error: unknown }> {
  const expect = change.report ? acceptable.filter(isRemovalPattern) : acceptable
  const until = change.report ? waitEnd : Math.max(waitEnd, change.time + ABANDONED_AFTER_MS)
  if (await isDeclared(deps, change, { expect, until })) return 'stored'
  const addresses = await fetchDeclaredAddresses(deps, { expect, at: change.time }).catch(
    (error: unknown) => ({ error }),
  )
  if ('error' in addresses) return addresses
  const acceptance = await planAcceptanceWrite(deps, change, { user, until, expect, addresses })
  const next = change.report ? change : { ...change, expect: declared, acceptable }
  await replaceChange(deps, next, change, acceptance)
  return 'written'
}

/** Resolves to false if another request has written first. */
async function replaceChange(
  deps: ChangeGateDeps,
  change: PlannedChange,
  previous: PlannedChange,
  acceptance: RecordWrite,
): Promise<boolean> {
  const records = [...buildReplaceEdit(changeSetting, change, previous).records, acceptance]
  return (await writeSetting(deps, 'configuration', { records })).outcome === 'OK'
}

async function closeChange(deps: ChangeGateDeps, change: PlannedChange): Promise<ChangeJson> {
  await deps.windows.close(change).catch((error: unknown) => {
    throw new ApiError(
      apiErrors.create('change-still-silenced', { name: change.name, problem: toProblem(error) }),
    )
  })
  return toChangeJson(change)
}

function mergePatterns(change: PlannedChange, request: EndRequest, { mayAccept }: ChangeCaller) {
  const merge = (key: 'expect' | 'ignore') => {
    const merged = [...new Set([...change[key], ...request[key]])]
    if (merged.length <= MAX_PATTERNS) return merged
    throw createChangeRefusal(`A change can ${key} at most ${MAX_PATTERNS} patterns. Use wildcards`)
  }
  const acceptable = [...new Set([...(change.acceptable ?? []), ...(mayAccept ? request.expect : [])])]
  return { expect: merge('expect'), acceptable, ignore: merge('ignore') }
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
    return { reason: describeFailure(request.name, error, request.isFinal) }
  }
}

/** Returns the reason to go on waiting after a failure of netqd. Throws ApiError if the time is up. */
function describeFailure(name: string, error: unknown, isFinal: boolean): string {
  const problem = toProblem(error)
  if (isFinal) throw new ApiError(apiErrors.create('change-not-evaluated', { name, problem }))
  return `netqd gave no result: ${problem}`
}

const toProblem = (error: unknown) => stripPeriod(truncatePrintable(errorMessage(error), 500))
