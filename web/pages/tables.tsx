import { useMemo } from 'preact/hooks'
import { formatIsoSeconds } from '../../src/text/parse/time.ts'
import { Link, Notes, Waiting } from '../components/common.tsx'
import { spoken, Table } from '../components/table.tsx'
import { useAnswer } from '../lib/api.ts'
import { allQuestions, momentFor, type Parameter, type Question } from '../lib/openapi.ts'
import { addressOf, go, useAddress, type Words } from '../lib/router.ts'
import { type Answer, csvOf, headsOf, linesOf, notesOf, rowsIn, save } from '../lib/rows.ts'

/** What is shown where no question is named. */
const FIRST = 'agents'
/** Of the page, and no parameter of a question. */
const OWN = ['find', 'sort', 'columns', 'around']
/** Those that the page asks for itself, or has another way for. */
const LEFT_OUT = ['around', 'count']

const pathOf = (question: string) => `/network/${question}`

/** A table for every question that the server answers about the network. */
export function Network() {
  const { path } = useAddress()
  // A check has a page of its own.
  const questions = allQuestions().filter(({ name }) => !name.startsWith('check-'))
  const name = path.split('/')[2] || FIRST
  const question = questions.find((one) => one.name === name)
  const inOrder = [...questions].sort((a, b) => Number(b.name === FIRST) - Number(a.name === FIRST))
  return (
    <div class="network">
      <a class="skip" href="#answer">
        Skip the questions
      </a>
      <nav class="questions" aria-label="Questions">
        {inOrder.map((one) => (
          <Link key={one.name} to={pathOf(one.name)} current={one === question}>
            {one.title}
          </Link>
        ))}
      </nav>
      <label class="question">
        Question
        <select value={name} onChange={(event) => go(addressOf(pathOf(event.currentTarget.value)))}>
          {inOrder.map((one) => (
            <option key={one.name} value={one.name}>
              {one.title}
            </option>
          ))}
        </select>
      </label>
      {question ? (
        <Answered key={name} question={question} />
      ) : (
        <Notes notes={[`There is no question ${name}.`]} />
      )}
    </div>
  )
}

function Answered({ question }: { readonly question: Question }) {
  const { path, query, around } = useAddress()
  const words = Object.fromEntries(query)
  const { find = '', sort = '', columns = '' } = words
  const given = Object.fromEntries(Object.entries(words).filter(([name]) => !OWN.includes(name)))
  const missing = question.parameters.filter(({ name, required }) => required && !given[name])
  const [moment, note] = momentFor(question, given, around)
  const asked = `/api/v1/${question.name}?${new URLSearchParams({ ...given, ...moment })}`
  const { answer, refusal, waiting } = useAnswer<Answer>(missing.length > 0 ? undefined : asked)
  const change = (more: Words) => go(addressOf(path, { ...words, ...more }), false)
  const missed = missing.map(({ name, description }) => `${name} is needed: ${description}.`)
  return (
    <section class="answered" id="answer" tabIndex={-1} aria-busy={waiting}>
      <h1>{question.title}</h1>
      <p class="quiet">{question.summary}</p>
      <Parameters
        key={query.toString()}
        question={question}
        given={given}
        onAsk={(asking) => go(addressOf(path, { find, sort, columns, ...asking }))}
      />
      <Notes notes={[...missed, ...(note === undefined ? [] : [note])]} />
      {refusal && !waiting && <Notes notes={[refusal.message]} grade="bad" />}
      {waiting && missing.length === 0 && <Waiting />}
      {answer && <Notes notes={notesOf(answer, around)} />}
      {answer && !refusal && missing.length === 0 && (
        <Records
          question={question}
          answer={answer}
          find={find}
          sort={sort}
          columns={columns.split(',')}
          onChange={change}
        />
      )}
    </section>
  )
}

interface ParametersProps {
  readonly question: Question
  readonly given: Words
  readonly onAsk: (words: Words) => void
}

function Parameters({ question, given, onAsk }: ParametersProps) {
  const shown = question.parameters.filter(({ name }) => !LEFT_OUT.includes(name))
  return (
    <form
      class="parameters"
      onSubmit={(event) => {
        event.preventDefault()
        onAsk(Object.fromEntries(new FormData(event.currentTarget)) as Words)
      }}
    >
      {shown.map((parameter) => (
        <Field key={parameter.name} parameter={parameter} value={given[parameter.name] ?? ''} />
      ))}
      <button type="submit">Ask</button>
    </form>
  )
}

function Field({ parameter, value }: { readonly parameter: Parameter; readonly value: string }) {
  const { name, schema, required, description } = parameter
  const id = `parameter-${name}`
  return (
    <label title={description} htmlFor={id}>
      {name}
      {schema.type === 'boolean' ? (
        <input id={id} type="checkbox" name={name} value="true" defaultChecked={value === 'true'} />
      ) : schema.enum ? (
        <select id={id} name={name} required={required}>
          <option value="">{required ? '' : 'any'}</option>
          {schema.enum.map((word) => (
            <option key={word} value={word} selected={word === value}>
              {word}
            </option>
          ))}
        </select>
      ) : (
        <input
          id={id}
          name={name}
          defaultValue={value}
          autocapitalize="none"
          spellcheck={false}
          required={required}
        />
      )}
    </label>
  )
}

interface RecordsProps {
  readonly question: Question
  readonly answer: Answer
  /** What a row has to have in it. */
  readonly find: string
  readonly sort: string
  /** The fields that are shown; none: all. */
  readonly columns: readonly string[]
  readonly onChange: (words: Words) => void
}

function Records({ question, answer, find, sort, columns, onChange }: RecordsProps) {
  const [[list = '', fields = {}] = []] = question.lists
  const records = rowsIn(answer, list)
  const all = useMemo(() => headsOf(fields, records), [fields, records])
  const chosen = columns.join()
  const { heads, rows } = useMemo(() => {
    const some = all.filter((head) => chosen.split(',').includes(head))
    const heads = some.length > 0 ? some : all
    return { heads, rows: linesOf(fields, heads, records, Date.now()) }
  }, [fields, records, all, chosen])
  const isLooking = find !== ''
  // All texts are made once, when somebody begins to look for one.
  const texts = useMemo(
    () => isLooking && rows.map((row) => heads.map((_, i) => row(i).text.toLowerCase()).join('\n')),
    [heads, rows, isLooking],
  )
  const found = useMemo(() => {
    const wanted = find.toLowerCase()
    return texts ? rows.filter((_, i) => texts[i]!.includes(wanted)) : rows
  }, [rows, texts, find])
  const file = `${question.name}-${formatIsoSeconds(Date.now()).replaceAll(':', '')}`
  return (
    <>
      <div class="tools">
        <input
          type="search"
          aria-label="Find in these rows"
          placeholder="Find in these rows"
          value={find}
          onInput={(event) => onChange({ find: event.currentTarget.value })}
        />
        <span class="quiet" role="status">
          {found.length === rows.length ? rows.length : `${found.length} of ${rows.length}`} rows
        </span>
        <Columns all={all} shown={heads} choose={(some) => onChange({ columns: some.join() })} />
        <button type="button" onClick={() => save(`${file}.csv`, 'text/csv', csvOf(heads, found))}>
          CSV
        </button>
        <button
          type="button"
          onClick={() => save(`${file}.json`, 'application/json', JSON.stringify(answer, null, 2))}
        >
          JSON
        </button>
      </div>
      {found.length > 0 && (
        <Table
          name={question.title}
          heads={heads}
          rows={found}
          sort={sort}
          onSort={(wanted) => onChange({ sort: wanted })}
        />
      )}
    </>
  )
}

interface ColumnsProps {
  readonly all: readonly string[]
  readonly shown: readonly string[]
  /** Is told the fields that are to be shown; none: all. */
  readonly choose: (shown: readonly string[]) => void
}

/** Which columns there are, on the page and in the CSV; one is always left. */
function Columns({ all, shown, choose }: ColumnsProps) {
  const take = (head: string, isShown: boolean) => {
    const some = all.filter((one) => (one === head ? isShown : shown.includes(one)))
    choose(some.length === all.length ? [] : some)
  }
  return (
    <details class="columns">
      <summary>Columns</summary>
      <fieldset>
        <legend>Columns</legend>
        {all.map((head) => {
          const isShown = shown.includes(head)
          return (
            <label key={head}>
              <input
                type="checkbox"
                checked={isShown}
                disabled={isShown && shown.length === 1}
                onChange={(event) => take(head, event.currentTarget.checked)}
              />
              {spoken(head)}
            </label>
          )
        })}
      </fieldset>
    </details>
  )
}
