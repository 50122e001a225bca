import { ago } from '../src/text/duration.ts'
import { addressOf, go, useAddress } from './address.ts'
import { useAnswer } from './ask.ts'
import { Cables } from './cables.tsx'
import { Link, Notes, State, Waiting } from './parts.tsx'
import { type Answer, notesOf, type Row, rowsIn, tableOf } from './records.ts'
import { momentFor, type Question, useQuestions } from './registry.ts'
import { Table } from './table.tsx'
import { Traffic } from './traffic.tsx'
import { useWiring } from './wired.ts'

/** What a node's page has of it, besides its links: questions of the registry, by their names. */
const SESSIONS = { bgp: 'BGP sessions', ospf: 'OSPF neighbours', bfd: 'BFD sessions', clag: 'MLAG' }
const LATELY = { events: 'Events of the last day', changes: 'Changes of the last day' }
const DAY_MS = 86_400_000
/** Who reads them knows of which host they are; of what happened it is enough how it reads. */
const LEFT_OUT = ['hostname', 'subject', 'before', 'after', 'dbState', 'type', 'recovers']

/** All about one node: what it is, its links and sessions, what fails there, and what happened lately. */
export function NodePage() {
  const { query, around } = useAddress()
  const name = query.get('hostname') ?? ''
  const { answer, refusal } = useWiring(around)
  const questions = useQuestions()
  if (refusal && !answer) return <Notes notes={[refusal.message]} grade="bad" />
  if (!answer || !questions) return <Waiting />
  const { nodes, bundles } = answer.wiring
  const node = nodes.get(name)
  if (!node) return <Notes notes={[`Nobody knows a host that is called ${name || 'so'}.`]} />
  const about = { name, questions }
  return (
    <>
      <div class="title">
        <h1>{name}</h1>
        <Link to={addressOf('/topology', { find: name })}>In the topology</Link>
      </div>
      {node.agent === undefined ? (
        <Notes notes={[`${name} has no agent: this is what its neighbours tell of it.`]} />
      ) : (
        <About name={name} />
      )}
      <Cables title="Links" bundles={bundles} of={name} />
      {node.agent !== undefined && <Traffic name={name} />}
      {node.agent !== undefined &&
        Object.entries({ ...SESSIONS, ...LATELY }).map(([question, title]) => (
          <Part key={`${question} ${name}`} title={title} question={question} {...about} />
        ))}
    </>
  )
}

/** What it is, how its agent is, and which checks fail there. */
function About({ name }: { readonly name: string }) {
  const asking = (question: string) => addressOf(`/api/v1/${question}`, { hostname: name })
  const agents = useAnswer<Answer>(asking('agents'))
  const inventory = useAnswer<Answer>(asking('inventory-brief'))
  const checks = useAnswer<Answer>(asking('check-all'))
  const { around } = useAddress()
  const [agent = {}] = agents.answer ? rowsIn(agents.answer, 'agents') : []
  const [what = {}] = inventory.answer ? rowsIn(inventory.answer, 'inventory') : []
  const judged = checks.answer && rowsIn(checks.answer, 'checks')
  const failed = judged?.filter(({ verdict }) => verdict === 'failed') ?? []
  const since = (time: unknown) => (typeof time === 'number' ? ago(Date.now() - time * 1000) : undefined)
  const facts: Readonly<Record<string, unknown>> = {
    Model: what.switch,
    System: what.os,
    Processor: what.cpu,
    ASIC: what.asic,
    Ports: what.ports,
    Agent: agent.version,
    'Up for': since(agent.sysUptime),
    'Clock in sync': agent.ntpSync,
  }
  const refusals = [agents, inventory, checks].flatMap(({ refusal }) => refusal?.message ?? [])
  return (
    <>
      <Notes notes={[...new Set(refusals)]} grade="bad" />
      {agents.answer && <Notes notes={notesOf(agents.answer, around)} />}
      <div class="about">
        <dl aria-label="What it is">
          {Object.entries(facts).map(([fact, value]) =>
            value === undefined || value === null || value === '' ? null : (
              <div key={fact} class="fact">
                <dt>{fact}</dt>
                <dd>{String(value)}</dd>
              </div>
            ),
          )}
        </dl>
        <section aria-label="Checks">
          <h2>Checks</h2>
          {!judged && <Waiting />}
          {judged && failed.length === 0 && <State grade="good">None fails here</State>}
          <ul>
            {failed.map(({ check, failed: count }) => (
              <li key={check}>
                <Link to={`/validation/${check}`}>
                  <State grade="bad">
                    {String(check)}: {String(count)} failed
                  </State>
                </Link>
              </li>
            ))}
          </ul>
        </section>
      </div>
    </>
  )
}

interface PartProps {
  readonly name: string
  readonly title: string
  readonly question: string
  readonly questions: readonly Question[]
}

/** What one question answers of this host; nothing, if that is nothing. */
function Part({ name, title, question: asked, questions }: PartProps) {
  const { path, query, around } = useAddress()
  const question = questions.find((one) => one.name === asked)!
  const [[list = '', fields = {}] = []] = question.lists
  const isPast = asked in LATELY
  const lately = isPast && around === undefined ? { between: '1d', and: 'now' } : {}
  const [moment] = momentFor(question, lately, around, DAY_MS)
  const words = { hostname: name, ...lately, ...moment }
  const { answer, refusal } = useAnswer<Answer>(addressOf(`/api/v1/${asked}`, words, ''))
  const shown = Object.fromEntries(Object.entries(fields).filter(([field]) => !LEFT_OUT.includes(field)))
  const rows: readonly Row[] = answer ? rowsIn(answer, list) : []
  if (!refusal && rows.length === 0 && !isPast) return null
  const own = Object.fromEntries(query)
  return (
    <section>
      <h2>{title}</h2>
      {refusal && <Notes notes={[refusal.message]} />}
      {answer && rows.length === 0 && <p class="quiet">Nothing.</p>}
      {rows.length > 0 && (
        <Table
          name={title}
          {...tableOf(shown, rows, Date.now())}
          sort={own[asked] ?? ''}
          onSort={(sort) => go(addressOf(path, { ...own, [asked]: sort }), false)}
        />
      )}
    </section>
  )
}
