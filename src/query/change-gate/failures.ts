import { type CheckFinding, isAdvisory, isCutShort, toFindingKey } from '../../checks/engine/evaluate.ts'
import { forEachTransition } from '../../history/read/change-scan.ts'
import { DeclaredRemovals } from '../../network/expectations/declared-removals.ts'
import { NetworkModel } from '../../network/state/network-model.ts'
import { toCheckSubject } from '../../protocol/change-gate/declarations.ts'
import { toCheckName } from '../../protocol/query/check-specs.ts'
import { parseStoredRow } from '../../store/read/stored-row.ts'
import { tables } from '../../tables/index.ts'
import { buildRetentionWarnings } from '../changes/history-range-scan.ts'
import { prepareChecks } from '../checks/check-all-handler.ts'
import { type ChangeKind, prepareComparison, toChangeVerdict } from '../checks/compare-with-earlier.ts'
import { ALL_CHECKS } from '../checks/index.ts'
import { runChecks } from '../checks/run.ts'
import type { QueryDataSources } from '../core/handler.ts'
import { type GateContext, scanHosts } from './context.ts'
import { readDeclaredAddresses } from './declared-addresses.ts'
import type { FindingSubject } from './report-builder.ts'
import { PREEXISTING_NOTE, REMOVAL_NOTE } from './scope.ts'
import { addUnseenEffects } from './unseen-effects.ts'

const NOTES: Partial<Record<ChangeKind, string>> = { 'still failing': PREEXISTING_NOTE, healed: 'healed' }
const REASON_SUFFIXES: Partial<Record<ChangeKind, string>> = {
  'not judged then': '; unknown before the change',
}

/** Adds the result of `check all against` the start of the change. */
export async function addFailures(context: GateContext): Promise<void> {
  const { scope, report, before } = context
  const { expect } = scope.change
  const addresses = await readDeclaredAddresses(before, expect)
  const { checks, run, changes, oldNotes } = await compareChecks(context)
  const removals = new DeclaredRemovals(run.snapshot, { expect, addresses })
  const findExcuse = (subject: FindingSubject, finding: CheckFinding) =>
    scope.findExcuse(subject) ?? (removals.explainsAll(finding) ? REMOVAL_NOTE : undefined)
  // Every check has such a finding for a silent agent, which is listed once as missing data.
  const isWorthListing = ({ hostname, verdict }: CheckFinding) =>
    verdict === 'failed' || (run.snapshot.getLiveness(hostname)?.status ?? 'Fresh') === 'Fresh'
  for (const entry of changes.filter(({ finding }) => isCutShort(finding) || isWorthListing(finding))) {
    const { check, change, finding } = entry
    const subject = toSubject(check, finding, REASON_SUFFIXES[change])
    const verdict = toChangeVerdict(entry)
    // What was not evaluated can be anywhere, so no expectation matches it.
    if (isCutShort(finding)) report.add('coverage', 'unknown', subject)
    else if (verdict)
      report.addUnlessExpected(toSection(check), verdict, subject, findExcuse(subject, finding))
    else report.add(toSection(check), 'noted', subject, NOTES[change] ?? 'not checked')
  }
  await addUnseenEffects(context, run.snapshot)
  const listed = new Set(changes.map(({ finding }) => finding))
  for (const [i, { line, tests }] of checks.entries()) {
    const check = toCheckName(line)
    if (tests.length === 0)
      report.add('failures', 'unknown', {
        kind: line.name,
        hostname: '',
        what: '',
        detail: 'could not be loaded',
      })
    for (const note of run.results[i]!.notes)
      if (!oldNotes.has(identifyNote(note)))
        report.add(toSection(check), 'noted', toSubject(check, note), 'harmless')
    for (const finding of run.results[i]!.unknown)
      if (!listed.has(finding) && !isAdvisory(finding) && isWorthListing(finding))
        report.add(toSection(check), 'noted', toSubject(check, finding), `unknown ${PREEXISTING_NOTE}`)
  }
}

const identifyNote = (note: CheckFinding) => `${note.test}\t${toFindingKey(note)}`

const toSection = (check: string) => (check === 'redundancy' ? 'redundancy' : 'failures')

function toSubject(check: string, finding: CheckFinding, suffix = ''): FindingSubject {
  return { ...toCheckSubject(check, finding), detail: finding.reason + suffix }
}

/** The report lists what its change expects, and what another change expects counts for this one too. */
async function omitChangeAcceptances(sources: QueryDataSources): Promise<QueryDataSources> {
  const others = (await sources.acceptances()).filter(({ selector }) => selector.kind !== 'change')
  return { ...sources, acceptances: async () => others }
}

/** One model serves both times. A second would double the time and the memory in a large network. */
async function compareChecks(context: GateContext) {
  const { range, before } = context
  const model = new NetworkModel()
  const sources = { ...(await omitChangeAcceptances(context.sources)), model: async () => model }
  // Servers have no history.
  const checks = await prepareChecks(
    ALL_CHECKS.filter(({ target }) => target === undefined),
    sources,
  )
  const earlier = await runChecks(checks, { args: {} }, { ...sources, store: before }, range.from)
  const listChanges = prepareComparison(checks, earlier)
  const oldNotes = new Set(earlier.results.flatMap(({ notes }) => notes.map(identifyNote)))
  await advanceModel(model, context)
  const run = await runChecks(checks, { args: {} }, { ...sources, store: range.store }, range.to)
  return { checks, run, changes: listChanges(run), oldNotes }
}

async function advanceModel(model: NetworkModel, { range }: GateContext): Promise<void> {
  const held = tables.filter((table) => model.holds(table))
  if (range.warnings.length + buildRetentionWarnings(range, held, () => true).length > 0) return model.clear()
  const names = held.map(({ name }) => name)
  await scanHosts(range, (hostname) =>
    forEachTransition(
      range.file,
      hostname,
      names,
      range,
      ({ table, key, at: taken, changed, after: row }) => {
        const parse = () =>
          row === undefined ? undefined : (parseStoredRow(hostname, { taken, changed, row }) ?? null)
        model.apply(hostname, table, key, parse)
      },
    ),
  )
}
