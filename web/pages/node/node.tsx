import { formatAge } from '../../../src/text/format/duration.ts'
import { formatIsoSeconds, isSnapshotName } from '../../../src/text/parse/time.ts'
import { Link, Notes, State, Waiting } from '../../components/common.tsx'
import { Table } from '../../components/table.tsx'
import { type Asked, useAnswer } from '../../lib/api.ts'
import { allQuestions, momentFor } from '../../lib/openapi.ts'
import { addressOf, go, useAddress } from '../../lib/router.ts'
import { type Answer, momentIn, notesOf, type Row, rowsIn, tableOf } from '../../lib/rows.ts'
import { Cables } from '../topology/link-table.tsx'
import { useWiring } from '../topology/use-topology.ts'
import { Traffic } from './traffic-chart.tsx'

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
  const agents = useAnswer<Answer>(addressOf('/api/v1/agents', { hostname: name }))
  if (refusal && !answer) return <Notes notes={[refusal.message]} grade="bad" />
  if (!answer || !(agents.answer ?? agents.refusal)) return <Waiting />
  const { nodes, bundles } = answer.wiring
  const node = nodes.get(name)
  if (!node) return <Notes notes={[`Nobody knows a host that is called ${name || 'so'}.`]} />
  const then = agents.answer && momentIn(agents.answer)
  // A moment with a name as a time: a while before it is asked for.
  const moment =
    around !== undefined && isSnapshotName(around) && then !== undefined ? formatIsoSeconds(then) : around
  const said = agents.answer?.notes?.map(({ code }) => code) ?? []
  const about = { name, around: moment, said }
  return (
    <>
      <div class="title">
        <h1>{name}</h1>
        <Link to={addressOf('/topology', { find: name })}>In the topology</Link>
      </div>
      {node.agent === undefined ? (
        <Notes notes={[`${name} has no agent: this is what its neighbours tell of it.`]} />
      ) : (
        <About name={name} agents={agents} at={then ?? Date.now()} />
      )}
      {refusal && <Notes notes={[`The links are from before: ${refusal.message}`]} grade="bad" />}
      <Cables title="Links" bundles={bundles} of={name} />
      {node.agent !== undefined && agents.answer && <Traffic name={name} around={moment} />}
      {node.agent !== undefined &&
        Object.entries({ ...SESSIONS, ...LATELY }).map(([question, title]) => (
          <Part key={`${question} ${name}`} title={title} question={question} {...about} />
        ))}
    </>
  )
}

interface AboutProps {
  readonly name: string
  readonly agents: Asked<Answer>
  /** The moment of the page, ms since the epoch. */
  readonly at: number
}

/** What it is, how its agent is, and which checks fail there or cannot be made. */
function About({ name, agents, at }: AboutProps) {
  const asking = (question: string) => addressOf(`/api/v1/${question}`, { hostname: name })
  const inventory = useAnswer<Answer>(asking('inventory-brief'))
  const checks = useAnswer<Answer>(asking('check-all'))
  const { around } = useAddress()
  const [agent = {}] = agents.answer ? rowsIn(agents.answer, 'agents') : []
  const [what = {}] = inventory.answer ? rowsIn(inventory.answer, 'inventory') : []
  const judged = checks.answer && rowsIn(checks.answer, 'checks')
  const failed = judged?.filter(({ verdict }) => verdict === 'failed') ?? []
  const open = judged?.filter(({ unknown }) => Number(unknown) > 0).map(({ check }) => check) ?? []
  const since = (time: unknown) => (typeof time === 'number' ? formatAge(at - time * 1000) : undefined)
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
          {checks.waiting && <Waiting />}
          {judged && failed.length + open.length === 0 && <State grade="good">None fails here</State>}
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
          {open.length > 0 && <State grade="unknown">Not all is known of: {open.join(', ')}</State>}
        </section>
      </div>
    </>
  )
}

interface PartProps {
  readonly name: string
  readonly title: string
  readonly question: string
  readonly around: string | undefined
  /** The kinds of notes that the page has at its top. */
  readonly said: readonly string[]
}

/** What one question answers of this host; nothing, if that is nothing. */
function Part({ name, title, question: asked, around, said }: PartProps) {
  const { path, query } = useAddress()
  const question = allQuestions().find((one) => one.name === asked)!
  const [[list = '', fields = {}] = []] = question.lists
  const isPast = asked in LATELY
  const lately = isPast && around === undefined ? { between: '1d', and: 'now' } : {}
  const [moment, problem] = momentFor(question, lately, around, DAY_MS)
  const words = { hostname: name, ...lately, ...moment }
  const { answer, refusal } = useAnswer<Answer>(addressOf(`/api/v1/${asked}`, words, ''))
  const shown = Object.fromEntries(Object.entries(fields).filter(([field]) => !LEFT_OUT.includes(field)))
  const rows: readonly Row[] = answer ? rowsIn(answer, list) : []
  const news = answer?.notes?.filter(({ code }) => code === 'unreadable' || !said.includes(code)) ?? []
  const notes = [problem ?? [], refusal?.message ?? [], notesOf({ notes: news }, undefined)].flat()
  if (notes.length + rows.length === 0 && !isPast) return null
  const own = Object.fromEntries(query)
  return (
    <section>
      <h2>{title}</h2>
      <Notes notes={notes} />
      {answer && isPast && rows.length === 0 && <p class="quiet">Nothing.</p>}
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
