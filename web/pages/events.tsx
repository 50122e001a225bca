import { useMemo } from 'preact/hooks'
import { formatIsoSeconds, parseDuration, parseTime } from '../../src/text/parse/time.ts'
import { type Grade, HostLink, Link, Notes, State, Waiting } from '../components/common.tsx'
import { useAnswer } from '../lib/api.ts'
import { allQuestions, momentFor } from '../lib/openapi.ts'
import { addressOf, go, useAddress, type Words } from '../lib/router.ts'
import { type Answer, notesOf, type Row, rowsIn } from '../lib/rows.ts'

const SPANS: Words = { '1h': 'an hour', '6h': '6 hours', '1d': 'a day', '1w': 'a week' }
const LEVELS: Words = { '': 'all', warning: 'warnings and worse', error: 'errors and worse' }
const SPAN = '6h'
/** The lines of the picture: by their place one is known without its colour. */
const LANES = { Errors: 'bad', Warnings: 'coming', Others: 'good' } as const
/** Steps of time in it. */
const STEPS = 96

/** How an event is to be taken. What recovers is good news, however bad it was. */
function gradeOf({ severity, recovers }: Row): Grade {
  if (recovers === true || severity === 'INFO') return 'good'
  return severity === 'WARNING' ? 'coming' : 'bad'
}

/** What happened, in the words of the notifier: until now, or until the moment of the page. */
export function Events() {
  const { path, query, around } = useAddress()
  const { span = SPAN, level = '', find = '' } = Object.fromEntries(query)
  const question = allQuestions().find(({ name }) => name === 'events')
  const length = parseDuration(span) ?? 0
  const lately: Words = around === undefined ? { between: span, and: 'now' } : {}
  const [moment, problem] = question ? momentFor(question, lately, around, length) : [{}]
  const asked = { ...(level === '' ? {} : { level }), ...lately, ...moment }
  const { answer, refusal, waiting } = useAnswer<Answer>(
    question && problem === undefined ? addressOf('/api/v1/events', asked, '') : undefined,
  )
  const found = useMemo(() => {
    const wanted = find.toLowerCase()
    const fits = ({ hostname, message }: Row) => `${hostname} ${message}`.toLowerCase().includes(wanted)
    return answer ? rowsIn(answer, 'events').filter(fits) : []
  }, [answer, find])
  const until = useMemo(() => parseTime(around ?? 'now', Date.now()) ?? 0, [answer, around])
  const change = (words: Words) => go(addressOf(path, { span, level, find, ...words }), false)
  return (
    <section class="answered" aria-busy={waiting}>
      <h1>Events</h1>
      <div class="tools">
        <Choice label="Of the last" value={span} of={SPANS} onChoose={(one) => change({ span: one })} />
        <Choice label="Level" value={level} of={LEVELS} onChoose={(one) => change({ level: one })} />
        <input
          type="search"
          aria-label="Find in these events"
          placeholder="Find in these events"
          value={find}
          onInput={(event) => change({ find: event.currentTarget.value })}
        />
        <span class="quiet" role="status">
          {answer && `${found.length} events, times in UTC`}
        </span>
      </div>
      {problem !== undefined && <Notes notes={[problem]} />}
      {refusal && !waiting && <Notes notes={[refusal.message]} grade="bad" />}
      {waiting && problem === undefined && <Waiting />}
      {answer && <Notes notes={notesOf(answer, around)} />}
      {found.length > 0 && <Lanes events={found} from={until - length} until={until} />}
      <ol class="events" aria-label="Events">
        {found.map((event, i) => (
          <li key={i}>
            <Then time={Number(event.time) * 1000} />
            <State grade={gradeOf(event)}>{String(event.severity).toLowerCase()}</State>
            <HostLink name={String(event.hostname)} />
            <span>{String(event.message)}</span>
          </li>
        ))}
      </ol>
    </section>
  )
}

/** A time, which leads to the network as it was then. @param time ms since the epoch */
function Then({ time }: { readonly time: number }) {
  const iso = formatIsoSeconds(time)
  return (
    <Link to={addressOf('/topology', {}, iso)} title={`The topology at ${iso}`}>
      <time dateTime={iso}>{iso.slice(5, 19).replace('T', ' ')}</time>
    </Link>
  )
}

interface ChoiceProps {
  readonly label: string
  readonly value: string
  readonly of: Words
  readonly onChoose: (value: string) => void
}

function Choice({ label, value, of, onChoose }: ChoiceProps) {
  return (
    <label class="choice">
      {label}
      <select value={value} onChange={(event) => onChoose(event.currentTarget.value)}>
        {Object.entries({ ...(value in of ? {} : { [value]: value }), ...of }).map(([one, words]) => (
          <option key={one} value={one}>
            {words}
          </option>
        ))}
      </select>
    </label>
  )
}

interface LanesProps {
  readonly events: readonly Row[]
  /** Ms since the epoch. */
  readonly from: number
  readonly until: number
}

/** When how much happened. The list has all of it: nobody has to see this. */
function Lanes({ events, from, until }: LanesProps) {
  const stepOf = ({ time }: Row) =>
    Math.min(STEPS - 1, Math.max(0, Math.floor(((Number(time) * 1000 - from) / (until - from)) * STEPS)))
  const lanes = Object.entries(LANES).map(([name, grade]) => {
    const own = events.filter((event) => gradeOf(event) === grade)
    return { name, grade, steps: [...Map.groupBy(own, stepOf)].map(([step, { length }]) => [step, length]) }
  })
  const most = Math.max(...lanes.flatMap(({ steps }) => steps.map(([, count]) => count!)))
  return (
    <div class="lanes" aria-hidden="true">
      {lanes.map(({ name, grade, steps }) => (
        <div key={name} class={grade}>
          <span>{name}</span>
          <svg viewBox={`0 0 ${STEPS} 1`} preserveAspectRatio="none" aria-hidden="true">
            {steps.map(([step, count]) => {
              // One among many is seen, too.
              const height = 0.2 + (0.8 * count!) / most
              return <rect key={step} x={step! + 0.1} y={1 - height} width="0.8" height={height} />
            })}
          </svg>
        </div>
      ))}
      <p>
        {[0, 0.25, 0.5, 0.75, 1].map((share) => (
          <span key={share}>
            {formatIsoSeconds(from + share * (until - from))
              .slice(5, 16)
              .replace('T', ' ')}
          </span>
        ))}
      </p>
    </div>
  )
}
