import type { Topology } from '../topology.ts'
import { computeMedianMs, type Page, type Score } from './score.ts'
import type { Trial } from './trial.ts'
import { type CableFault, FAULT_KINDS } from './wire.ts'

const formatSeconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`
const formatKind = ({ kind, lossPercent }: CableFault): string =>
  kind === 'loss' ? `${lossPercent}% loss` : kind

export function formatPage({ receivedAt, text, cause }: Page, since: number): string {
  return `${formatSeconds(receivedAt - since).padStart(8)}  ${text} <- ${cause ?? 'no cause'}`
}

/** Formats what the wire did, and each pager's verdict and pages. The first pager is netq. */
export function formatTrial(topology: Topology, pagerNames: readonly string[], trial: Trial): string {
  const { fault, effect, startedAt, repairedAt } = trial
  const ends = topology.cables[fault.cable]!.map(({ node, port }) => `${node} ${port}`)
  const path = (fault.from === 0 ? ends : ends.toReversed()).join(fault.kind === 'flap' ? ' - ' : ' > ')
  const truth =
    fault.kind === 'flap' ? `${effect.flaps} flaps` : `${effect.dropped} of ${effect.packets} packets dropped`
  const times = `in ${formatSeconds(repairedAt - startedAt)}, quiet ${formatSeconds(trial.recoveryMs)} later`
  const verdicts = trial.scores.flatMap(({ pages, problem }, i) => [
    `${problem ? 'FAIL' : 'ok  '} ${pagerNames[i]}: ${problem ?? '1 page, which names the link alone'}`,
    ...pages.map((page) => formatPage(page, startedAt)),
  ])
  const { problem, pages } = trial.scores[0]!
  const evidence = problem ? [...pages.flatMap(({ details = [] }) => details), trial.evidence] : []
  const body = [...verdicts, ...trial.errors, ...evidence].join('\n').replace(/^/gm, '  ')
  return `${formatKind(fault)} on ${path}: ${truth} ${times}\n${body}`
}

function formatScores(scores: readonly Score[]): string {
  const right = scores.filter(({ problem }) => problem === undefined).length
  const paged = scores.filter(({ pagedMs }) => pagedMs !== undefined).length
  const pages = scores.flatMap((score) => score.pages).length
  const medianMs = computeMedianMs(scores)
  return `${right} | ${paged} | ${pages} | ${Number.isFinite(medianMs) ? formatSeconds(medianMs) : 'no page'}`
}

/** Formats a Markdown table with a row per pager and kind of fault. */
export function formatSummary(pagerNames: readonly string[], trials: readonly Trial[]): string {
  const groups = FAULT_KINDS.map((kind) => trials.filter(({ fault }) => fault.kind === kind))
    .filter((group) => group.length > 0)
    .map((group) => ({ label: formatKind(group[0]!.fault), group }))
  const rows = pagerNames.flatMap((name, i) =>
    [{ label: 'all', group: trials }, ...groups].map(
      ({ label, group }) =>
        `| ${name} | ${label} | ${group.length} | ${formatScores(group.map(({ scores }) => scores[i]!))} |`,
    ),
  )
  return [
    '| Tool | Kind | Faults | One page that names the link alone | Paged | Pages | Median time to the page |',
    '|---|---|--:|--:|--:|--:|--:|',
    ...rows,
  ].join('\n')
}
