import { formatDuration } from '../../base/text/format/duration.ts'
import { truncatePrintable } from '../../base/text/format/table.ts'
import { formatIsoSeconds } from '../../base/text/parse/time.ts'
import { forEachTransition } from '../../history/read/change-scan.ts'
import { parseTransition } from '../../history/read/parsed-change.ts'
import { evaluateLiveness } from '../../network/state/agent-liveness.ts'
import { listUnreadableTables } from '../../network/state/unreadable-tables.ts'
import { STALE_MS } from '../../protocol/alerts/timing.ts'
import { ABANDONED_AFTER_MS } from '../../protocol/change-gate/change.ts'
import {
  type EvaluationReply,
  type EvaluationRequest,
  evaluationRequestSchema,
} from '../../protocol/change-gate/requests.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import { queryWarnings } from '../../protocol/messages/query-warnings.ts'
import { EVALUATE_CHANGE_QUERY } from '../../protocol/query/specs.ts'
import type { StoreReader } from '../../protocol/read-model.ts'
import { parseJsonWithSchema } from '../../protocol/values/schemas.ts'
import { buildRetentionWarnings } from '../changes/history-range-scan.ts'
import type { QueryDataSources, QueryHandler } from '../core/handler.ts'
import { type GateContext, scanHosts } from './context.ts'
import {
  addDifferences,
  COMPARED_TABLE_NAMES,
  COMPARED_TABLES,
  isRoutine,
  toRowSubject,
} from './differences.ts'
import { addFailures } from './failures.ts'
import { addInterruptions } from './interruptions.ts'
import { addOutages } from './outages.ts'
import { type FindingSubject, ReportBuilder } from './report-builder.ts'
import { ChangeScope, PREEXISTING_NOTE } from './scope.ts'
import { createWorkloadTest } from './workloads.ts'

/** A network is also quiet while a BGP or LLDP timer runs, so a bad result needs a longer quiet time. */
const CONFIRMATION_FACTOR = 3

interface Activity {
  readonly time: number
  readonly subject: FindingSubject
}

/** Serves `EVALUATE_CHANGE_QUERY`. */
export const changeEvaluationHandler: QueryHandler = {
  name: EVALUATE_CHANGE_QUERY,
  async execute({ args }, sources, now) {
    const request = parseJsonWithSchema(evaluationRequestSchema, String(args.request), 'invalid request')
    return { json: await evaluateChange(request, await openContext(request, sources, now)), warnings: [] }
  },
}

async function evaluateChange(request: EvaluationRequest, context: GateContext): Promise<EvaluationReply> {
  const { since, settleMs, isFinal } = request
  const { range, scope, report: builder } = context
  const confirmationMs = CONFIRMATION_FACTOR * settleMs
  const activity = await findLastActivity(context, Math.max(since, range.to - confirmationMs))
  const quietMs = range.to - (activity?.time ?? since)
  const obstacle =
    activity && quietMs < settleMs
      ? {
          ...activity.subject,
          detail: `changed within the last ${formatDuration(settleMs)}: ${activity.subject.detail}`,
        }
      : findMissingInput(request, range.to)
  if (obstacle && !isFinal) return { reason: formatSubject(obstacle) }
  if (obstacle) builder.add('settling', 'unknown', obstacle)
  await addFailures(context)
  await addOutages(context)
  const removal = await addDifferences(context, request.acceptable ?? request.expect)
  await addInterruptions(context)
  await addMissingData(context)
  const report = builder.build(range.to, scope.listUnmatched())
  const problems = report.findings.filter(({ status }) => status === report.verdict)
  // No wait takes an outage back.
  const mayRecover = problems.length > 0 && problems.every(({ section }) => section !== 'outages')
  if (isFinal || !mayRecover || quietMs >= confirmationMs) return { report, removal }
  return { reason: `this may still recover: ${formatSubject(problems[0]!)}` }
}

function findMissingInput(
  { since, settleMs, deliveredAt, silentAgents }: EvaluationRequest,
  recordedUntil: number,
): FindingSubject | undefined {
  const isBehind = recordedUntil < Math.max(since + settleMs, deliveredAt)
  const detail =
    silentAgents ??
    (isBehind && `changes and outages are recorded only until ${formatIsoSeconds(recordedUntil)}`)
  return detail ? { kind: '', hostname: '', what: '', detail } : undefined
}

const formatSubject = ({ hostname, kind, what, detail }: FindingSubject) =>
  truncatePrintable([hostname, kind, what, detail].filter(Boolean).join(' '), 300)

async function openContext(
  { name, expect, ignore }: EvaluationRequest,
  sources: QueryDataSources,
  localNow: number,
): Promise<GateContext> {
  const { history } = sources
  const changes = await sources.plannedChanges()
  const change = changes.find((candidate) => candidate.name === name)
  if (!change) throw new ApiError(apiErrors.create('unknown-change', { name }))
  const { file } = history.openRange({ from: localNow, to: localNow }, localNow)
  const historyEnd = file.metadata.readCheckpoint()?.until ?? 0
  // The master's clock may be ahead of this server's.
  const now = Math.max(localNow, historyEnd, change.time + 1)
  const { recordedUntil = 0 } = await sources.outages()
  // A recorder that has stopped is reported as a gap.
  const isRecording = now - recordedUntil <= STALE_MS
  const to = Math.max(change.time + 1, isRecording ? Math.min(historyEnd, recordedUntil) : historyEnd)
  const before = history.openAt(change.time, now)
  const range = history.openRange({ from: change.time, to }, now)
  const nodes = [...(await before.agents()), ...(await range.store.agents())]
  const concurrent = changes
    .filter(
      (other) => other !== change && (other.report?.time ?? other.time + ABANDONED_AFTER_MS) > change.time,
    )
    .map((other) => new ChangeScope(other, nodes))
  const scope = new ChangeScope({ ...change, expect, ignore }, nodes)
  const isWorkloadRoute = await createWorkloadTest(range.store)
  return { sources, range, before, now, scope, concurrent, report: new ReportBuilder(), isWorkloadRoute }
}

/** Returns the latest change after `from` that is neither routine nor ignored. */
async function findLastActivity(context: GateContext, from: number): Promise<Activity | undefined> {
  const { range, scope, now } = context
  let last: Activity | undefined
  await scanHosts(range, (hostname) =>
    forEachTransition(range.file, hostname, COMPARED_TABLE_NAMES, { from, to: now }, (transition) => {
      const change = transition.at > (last?.time ?? 0) && parseTransition(transition)
      // A daemon that keeps restarting has not settled.
      if (!change || (isRoutine(change, context) && change.table.name !== 'services')) return
      const subject = toRowSubject(change)
      if (!scope.isIgnored(subject)) last = { time: transition.at, subject }
    }),
  )
  return last
}

/** Adds what could not be compared. An old blind spot counts only on a node of the change. */
async function addMissingData({ range, before, scope, report }: GateContext): Promise<void> {
  const add = (subject: FindingSubject) =>
    report.addUnlessExpected('coverage', 'unknown', subject, scope.findExcuse(subject))
  for (const warning of [...range.warnings, ...buildRetentionWarnings(range, COMPARED_TABLES, () => true)])
    add({ kind: 'gap', hostname: '', what: 'history', detail: queryWarnings.format(warning) })
  const atStart = await listBlindSpots(before, range.from)
  const atEnd = await listBlindSpots(range.store, range.to)
  for (const [key, subject] of new Map([...atStart, ...atEnd])) {
    if (atStart.has(key) && !scope.isNamed(subject.hostname))
      report.add('coverage', 'noted', subject, PREEXISTING_NOTE)
    else add({ ...subject, detail: `at the ${atEnd.has(key) ? 'end' : 'start'}: ${subject.detail}` })
  }
  if ((await range.store.agents()).every(({ hostname }) => atEnd.has(`${hostname} agent`)))
    report.add('coverage', 'unknown', { kind: '', hostname: '', what: '', detail: 'no agent is reporting' })
}

async function listBlindSpots(store: StoreReader, at: number): Promise<Map<string, FindingSubject>> {
  const [agents, health] = await Promise.all([store.agents(), store.health()])
  const spots = new Map<string, FindingSubject>()
  const add = (hostname: string, what: string, detail: string) =>
    spots.set(`${hostname} ${what}`, { kind: 'gap', hostname, what, detail })
  for (const agent of agents) {
    const { status, reason } = evaluateLiveness(agent, health, at)
    if (status !== 'Fresh') add(agent.hostname, 'agent', reason)
    for (const table of Object.keys(agent.info.leftOut ?? {}))
      add(agent.hostname, table, 'the agent left out rows')
  }
  for (const { hostname, table } of listUnreadableTables(agents))
    add(hostname, table, 'the table could not be read')
  return spots
}
