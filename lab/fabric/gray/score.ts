import type { Topology } from '../topology.ts'

/** A notification that would wake someone. */
export interface Page {
  /** By `performance.now()`. */
  readonly receivedAt: number
  /** With the severity. */
  readonly text: string
  readonly cause?: string | undefined
  /** The lines below the text. They can name a wrong link, but do not suffice to name the right one. */
  readonly details?: readonly string[]
}

export interface FaultRecord {
  readonly cable: number
  /** By `performance.now()`. */
  readonly startedAt: number
  readonly repairedAt: number
}

export interface Score {
  readonly pages: readonly Page[]
  /** The time to the first page, if one came during the fault. */
  readonly pagedMs: number | undefined
  /** Undefined if exactly one page came, and it names the cable alone. */
  readonly problem: string | undefined
}

export function formatCable({ cables }: Topology, cable: number): string {
  return cables[cable]!.map(({ node, port }) => `${node} ${port}`).join(' - ')
}

/**
 * Lists the cables of which a text names an end. A port belongs to the node in "swp1 on leaf01", and
 * otherwise to the last node before it. A node without a port, such as a victim, names no cable.
 */
function listNamedCables({ nodes, cables }: Topology, text: string): number[] {
  const anyNode = nodes.map(({ name }) => name).join('|')
  const tokens = new RegExp(`\\b(?:(${anyNode})|((?:swp|eth)\\d+)(?: (?:on|of) (${anyNode}))?)\\b`, 'g')
  const named = new Set<number>()
  let lastNode: string | undefined
  for (const [, node, port, owner] of text.matchAll(tokens)) {
    lastNode = node ?? owner ?? lastNode
    const cable = cables.findIndex((ends) => ends.some((end) => end.node === lastNode && end.port === port))
    if (cable >= 0) named.add(cable)
  }
  return [...named]
}

export function scorePages(topology: Topology, fault: FaultRecord, pages: readonly Page[]): Score {
  const first = pages.find(
    ({ receivedAt }) => receivedAt >= fault.startedAt && receivedAt <= fault.repairedAt,
  )
  return {
    pages,
    pagedMs: first && first.receivedAt - fault.startedAt,
    problem: findCountProblem(pages, first) ?? findNamingProblem(topology, fault.cable, first!),
  }
}

function findCountProblem(pages: readonly Page[], first: Page | undefined): string | undefined {
  if (pages.length === 0) return 'no page'
  if (pages.length > 1) return `${pages.length} pages`
  return first ? undefined : 'the page did not come during the fault'
}

function findNamingProblem(topology: Topology, cable: number, page: Page): string | undefined {
  const listNamed = (texts: readonly string[]) => texts.flatMap((text) => listNamedCables(topology, text))
  const leading = listNamed([page.text, page.cause ?? ''])
  if (!leading.includes(cable)) return 'the page does not name the link'
  const other = [...leading, ...listNamed(page.details ?? [])].find((named) => named !== cable)
  return other === undefined ? undefined : `the page also names ${formatCable(topology, other)}`
}

/** A fault without a page counts as infinitely late, so that misses cannot improve the median. */
export function computeMedianMs(scores: readonly Score[]): number {
  const times = scores.map(({ pagedMs }) => pagedMs ?? Infinity).sort((a, b) => a - b)
  return (times[(times.length - 1) >> 1]! + times[times.length >> 1]!) / 2
}
