import { formatIsoSeconds } from '../../../src/text/parse/time.ts'
import { ask, type Live, type Refusal, useLive } from '../../lib/api.ts'
import { addressOf } from '../../lib/router.ts'
import { type Answer, momentIn, notesOf, rowsIn } from '../../lib/rows.ts'
import { type Wiring, wiringOf } from './graph.ts'

/** How often the network is looked at, and how long an answer may take, in milliseconds. */
const EVERY_MS = 10_000
const ANSWER_MS = 30_000
/** What was does not change. */
const NEVER_MS = 2 ** 31 - 1
/** How long an answer of a past that was behind, or refused, is kept. */
const LACKING_MS = 120_000
/** For a day a cable that broke is drawn: LLDP forgets who was at its other end. */
const DAY_MS = 86_400_000

export interface Wired {
  readonly wiring: Wiring
  readonly notes: readonly string[]
  /** Who was heard by LLDP and is not any more, by the rows for which that was asked. */
  readonly lost: { readonly of: string; readonly changes: Answer; readonly goodUntil: number }
}

/** Who is wired to whom, now or at the moment of the page. It is made of questions that everybody can ask. */
export function useWiring(around: string | undefined): Live<Wired> {
  const everyMs = around === undefined ? EVERY_MS : NEVER_MS
  return useLive(`wiring ${around ?? ''}`, everyMs, ANSWER_MS, (before) => wired(around, before))
}

async function wired(around: string | undefined, before: Wired | undefined): Promise<Wired> {
  const answerTo = (question: string, words = {}) =>
    ask<Answer>(addressOf(`/api/v1/${question}`, words, around ?? ''), {}, ANSWER_MS)
  // Where there is no blueprint it judges nothing; where it cannot be made the rest is known all the same.
  const blueprint = answerTo('check-topology').catch(
    ({ message }: Refusal): Answer => ({
      notes: [
        { code: 'not-compared', sentence: `The cables are not compared with the blueprint. ${message}` },
      ],
    }),
  )
  const answers = await Promise.all([
    answerTo('agents'),
    answerTo('lldp'),
    answerTo('interfaces', { state: 'down' }),
    answerTo('bgp'),
  ])
  const [agents, lldp, down, bgp] = answers
  const lost = await lostOf(lldp, before?.lost)
  const uncompared = { notes: ((await blueprint).notes ?? []).filter(({ code }) => code === 'not-compared') }
  const notes = [...answers, lost.changes, uncompared].flatMap((answer) => notesOf(answer, around))
  return {
    wiring: wiringOf({
      agents: rowsIn(agents, 'agents'),
      lldp: rowsIn(lldp, 'lldp'),
      changes: rowsIn(lost.changes, 'lldp'),
      down: rowsIn(down, 'link'),
      bgp: rowsIn(bgp, 'bgp'),
      misplaced: rowsIn(await blueprint, 'failedNodes'),
    }),
    notes: [...new Set(notes)],
    lost,
  }
}

/**
 * It is asked again when the neighbours are others, and once more after that: the past learns of a broken
 * cable a moment later than the rows of now.
 */
async function lostOf(lldp: Answer, before: Wired['lost'] | undefined): Promise<Wired['lost']> {
  const of = JSON.stringify(lldp.lldp)
  if (before?.of === of && Date.now() < before.goodUntil) return before
  const changes = await changesBefore(lldp)
  const isWhole = !changes.notes?.some(({ code }) => code === 'stale' || code === 'no-changes')
  const goodUntil = isWhole ? Number.POSITIVE_INFINITY : Date.now() + LACKING_MS
  return { of, changes, goodUntil: before?.of === of ? goodUntil : 0 }
}

/** What became of the neighbours lately. Where that cannot be known, the answer has a note only. */
async function changesBefore(answer: Answer): Promise<Answer> {
  const until = momentIn(answer)
  const span =
    until === undefined
      ? { between: '1d', and: 'now' }
      : { between: formatIsoSeconds(until - DAY_MS), and: formatIsoSeconds(until) }
  const asked = addressOf('/api/v1/lldp', { changes: 'true', ...span }, '')
  return ask<Answer>(asked, {}, ANSWER_MS).then(
    // That it tells of changes is no news to who looks at a picture.
    ({ notes: said = [], ...answer }) => ({
      ...answer,
      notes: said.filter(({ code }) => code !== 'changes'),
    }),
    ({ message }: Refusal) => ({
      notes: [{ code: 'no-changes', sentence: `Cables that broke earlier are not drawn. ${message}` }],
    }),
  )
}
