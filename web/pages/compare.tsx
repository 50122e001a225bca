import { Link, Notes, Waiting } from '../components/common.tsx'
import { Table } from '../components/table.tsx'
import { useAnswer } from '../lib/api.ts'
import { allQuestions, type Fields } from '../lib/openapi.ts'
import { addressOf, go, lasting, useAddress, type Words } from '../lib/router.ts'
import { type Answer, filledOf, linesOf, notesOf, rowsIn } from '../lib/rows.ts'

/** What became of a row, as REST calls it, with a sign that says it without a colour. */
const KINDS: Readonly<Record<string, string>> = { Add: '+ added', Del: '− removed', Update: '~ changed' }
const SIGNS = [
  ['added', '+'],
  ['removed', '−'],
  ['changed', '~'],
] as const
/** What is told of a difference, in this order. */
const TOLD = ['difference', 'table', 'hostname', 'what', 'change', 'lastChanged']
const EARLIER = '1h'

/** How the network differs between two moments. Its address has both, and can be sent. */
export function Compare() {
  const { path, query, around } = useAddress()
  const {
    from = EARLIER,
    to = around ?? 'now',
    hostname = '',
    table = '',
    sort = '',
  } = Object.fromEntries(query)
  const fields = allQuestions()
    .find(({ name }) => name === 'diff')
    ?.lists.get('differences')
  const asked = {
    'text-time': from,
    'text-endtime': to,
    hostname,
    ...(table === '' ? {} : { [table]: 'true' }),
  }
  const { answer, refusal, waiting } = useAnswer<Answer>(addressOf('/api/v1/diff', asked, ''))
  const change = (words: Words) => go(addressOf(path, { from, to, hostname, table, sort, ...words }))
  const tables = answer ? rowsIn(answer, 'tables') : []
  const rows = (answer ? rowsIn(answer, 'differences') : []).map((row) => ({
    ...row,
    difference: KINDS[String(row.dbState)],
  }))
  const told: Fields = Object.fromEntries(TOLD.map((field) => [field, fields?.[field] ?? {}]))
  const heads = filledOf(told, rows)
  return (
    <section class="answered" aria-busy={waiting}>
      <h1>Compare two moments</h1>
      <Moments key={query.toString()} from={from} to={to} hostname={hostname} onAsk={change} />
      {refusal && !waiting && <Notes notes={[refusal.message]} grade="bad" />}
      {answer && <Notes notes={notesOf(answer, around)} />}
      {waiting && <Waiting />}
      {answer && !refusal && tables.length === 0 && (
        <p>Nothing is different{answer.complete ? '' : ', as far as is known'}.</p>
      )}
      {table !== '' && <Link to={addressOf(path, { from, to, hostname })}>All tables</Link>}
      <ul class="counts-of" aria-label="Tables">
        {tables.map((one) => (
          <li key={one.table}>
            <Link to={addressOf(path, { from, to, hostname, table: String(one.table) })}>
              <strong>{String(one.table)}</strong>
              {SIGNS.filter(([count]) => one[count] !== 0).map(([count, sign]) => (
                <span key={count}>
                  {sign} {String(one[count])}
                </span>
              ))}
            </Link>
          </li>
        ))}
      </ul>
      {answer?.truncatedResult === true && (
        <p>These are the first {rows.length}; a host or a table has fewer.</p>
      )}
      {rows.length > 0 && (
        <Table
          name="Differences"
          heads={heads}
          rows={linesOf(told, heads, rows, Date.now())}
          sort={sort}
          onSort={(wanted) => go(addressOf(path, { from, to, hostname, table, sort: wanted }), false)}
        />
      )}
    </section>
  )
}

interface MomentsProps {
  readonly from: string
  readonly to: string
  readonly hostname: string
  readonly onAsk: (words: Words) => void
}

function Moments({ onAsk, ...given }: MomentsProps) {
  const fields = [
    { name: 'from', label: 'Earlier', list: 'moments' },
    { name: 'to', label: 'Later', list: 'moments' },
    { name: 'hostname', label: 'Host', placeholder: 'all' },
  ] as const
  return (
    <form
      class="parameters moments"
      onSubmit={(event) => {
        event.preventDefault()
        const words = Object.fromEntries(new FormData(event.currentTarget)) as Record<'from' | 'to', string>
        onAsk({ ...words, from: lasting(words.from), to: lasting(words.to) })
      }}
    >
      {fields.map(({ name, label, ...more }) => (
        <label key={name}>
          {label}
          <input name={name} defaultValue={given[name]} autocapitalize="none" spellcheck={false} {...more} />
        </label>
      ))}
      <button type="submit" class="primary">
        Compare
      </button>
    </form>
  )
}
