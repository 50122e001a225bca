import { useState } from 'preact/hooks'
import { type Grade, Link, Mark, Notes, State, Waiting } from '../../components/common.tsx'
import { Table } from '../../components/table.tsx'
import { useAnswer } from '../../lib/api.ts'
import { allQuestions, type Question } from '../../lib/openapi.ts'
import { addressOf, go, useAddress } from '../../lib/router.ts'
import { type Answer, notesOf, type Row, tableOf } from '../../lib/rows.ts'
import { DayOf, useStrips } from './history-strip.tsx'
import { Suppress } from './suppression-form.tsx'

type Verdict = 'passed' | 'failed' | 'unknown'

interface Judged {
  readonly verdict: Verdict
  readonly judged: number
  readonly failed: number
  readonly unknown: number
}

const GRADES: Readonly<Record<Verdict, Grade>> = { passed: 'good', failed: 'bad', unknown: 'unknown' }
/** What a person should look at first. */
const ORDER: readonly Verdict[] = ['failed', 'unknown', 'passed']
/** Of what changed, what a line has no room for. */
const LEFT_OUT = ['before', 'after', 'dbState']

/** How much of it was judged: nothing is called right of which nothing is known. */
function countsOf({ judged, failed, unknown }: Omit<Judged, 'verdict'>): string {
  if (judged + unknown === 0) return 'nothing to judge'
  const parts = [`${judged} judged`, failed > 0 && `${failed} failed`, unknown > 0 && `${unknown} not known`]
  return parts.filter(Boolean).join(', ')
}

/** The checks of the network, and what is behind each. */
export function Validation() {
  const { path } = useAddress()
  const questions = allQuestions()
  const name = path.split('/')[2]
  if (name === undefined || name === '') return <All questions={questions} />
  const question = questions.find((one) => one.name === `check-${name}`)
  return question ? <One key={name} question={question} /> : <Notes notes={[`There is no check ${name}.`]} />
}

interface Overview extends Answer {
  readonly verdict: Verdict
  readonly checks: readonly (Judged & { readonly check: string })[]
}

function All({ questions }: { readonly questions: readonly Question[] }) {
  const { around } = useAddress()
  const { answer, refusal, waiting } = useAnswer<Overview>(addressOf('/api/v1/check-all'))
  const { strips, notes: ofStrips } = useStrips(around)
  if (refusal) return <Notes notes={[refusal.message]} grade="bad" />
  if (!answer) return <Waiting />
  const checks = [...answer.checks].sort((a, b) => ORDER.indexOf(a.verdict) - ORDER.indexOf(b.verdict))
  const summaryOf = (check: string) => questions.find(({ name }) => name === `check-${check}`)?.summary
  return (
    <>
      <div class="title">
        <h1>Validation</h1>
        {ORDER.map((verdict) => (
          <State key={verdict} grade={GRADES[verdict]}>
            {checks.filter((one) => one.verdict === verdict).length} {verdict}
          </State>
        ))}
      </div>
      {waiting && <Waiting />}
      <Notes notes={[...notesOf(answer, around), ...ofStrips]} />
      <ul class="checks" aria-label="Checks">
        {checks.map((one) => (
          <li key={one.check}>
            <Link to={`/validation/${one.check}`}>
              <Mark grade={GRADES[one.verdict]} />
              <strong>{one.check}</strong>
              <span class="quiet">{summaryOf(one.check)}</span>
              {strips.has(one.check) ? <DayOf strip={strips.get(one.check)!} /> : <span />}
              <span class="verdict-word">{one.verdict}</span>
              <span class="counts">{countsOf(one)}</span>
            </Link>
          </li>
        ))}
      </ul>
    </>
  )
}

interface Numbered {
  readonly number: number
  readonly name: string
  readonly verdict: Verdict | 'skipped'
}

interface Explained extends Answer {
  readonly verdict: Verdict
  readonly tests: readonly (Omit<Judged, 'verdict'> & Numbered)[]
}

function One({ question }: { readonly question: Question }) {
  const { path, query, around } = useAddress()
  const asked = `/api/v1/${question.name}`
  const [round, setRound] = useState(0)
  const explains = question.parameters.some(({ name }) => name === 'explain')
  const explained = useAnswer<Explained>(explains ? addressOf(asked, { explain: 'true' }) : undefined, round)
  // Where the past is not kept there is a verdict all the same.
  const why = explained.refusal?.message
  const isPlain = !explains || why !== undefined
  const plain = useAnswer<Explained>(isPlain ? addressOf(asked) : undefined, round)
  const { answer, refusal, waiting } = isPlain ? plain : explained
  const name = question.name.replace('check-', '')
  const { strips, notes: ofStrips } = useStrips(around)
  const strip = strips.get(name)
  const again = () => {
    setRound(round + 1)
    // The copy of this server may have it a moment later.
    setTimeout(() => setRound(round + 2), 2000)
  }
  const words = Object.fromEntries(query)
  return (
    <>
      <div class="title">
        <h1>{question.title}</h1>
        {answer && <State grade={GRADES[answer.verdict]}>{answer.verdict}</State>}
        {strip && (
          <Link to={addressOf('/network/validation-history', { name })} title="What came of it each time">
            <DayOf strip={strip} />
          </Link>
        )}
        <Link to="/validation">All checks</Link>
      </div>
      <p class="quiet">{question.summary}</p>
      {refusal && <Notes notes={[refusal.message]} grade="bad" />}
      {waiting && <Waiting />}
      {answer && why !== undefined && <Notes notes={[why]} />}
      {answer && <Notes notes={[...notesOf(answer, around), ...(strip ? ofStrips : [])]} />}
      <ul class="tests" aria-label="Tests">
        {answer?.tests.map((test) => (
          <li key={test.number}>
            <State grade={test.verdict === 'skipped' ? 'unknown' : GRADES[test.verdict]}>
              <strong>{test.name}</strong>
              <br />
              {test.verdict}: {test.verdict === 'skipped' ? 'made only where asked for' : countsOf(test)}
            </State>
          </li>
        ))}
      </ul>
      {answer && around === undefined && <Suppress check={name} answer={answer} then={again} />}
      {answer &&
        Object.entries(LISTS).map(([list, title]) => {
          const fields = Object.entries(question.lists.get(list) ?? {})
          const shown = Object.fromEntries(fields.filter(([field]) => !LEFT_OUT.includes(field)))
          const table = tableOf(shown, (answer[list] ?? []) as readonly Row[], Date.now())
          if (table.rows.length === 0) return null
          return (
            <section key={list}>
              <h2>{title}</h2>
              <Table
                {...table}
                name={title}
                sort={words[list] ?? ''}
                onSort={(sort) => go(addressOf(path, { ...words, [list]: sort }), false)}
              />
            </section>
          )
        })}
    </>
  )
}

const LISTS = {
  failedNodes: 'What failed',
  suppressedNodes: 'What is suppressed',
  unknownNodes: 'What is not known',
  changes: 'What changed around then',
}
