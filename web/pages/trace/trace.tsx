import { useMemo, useRef } from 'preact/hooks'
import { type Grade, Link, Mark, Notes, State, Waiting } from '../../components/common.tsx'
import { useAnswer } from '../../lib/api.ts'
import { addressOf, go, useAddress, type Words } from '../../lib/router.ts'
import { type Answer, notesOf } from '../../lib/rows.ts'
import { useWidth } from '../../lib/use-width.ts'
import { drawingOf, type Path, type Verdict } from './path-layout.ts'

const GRADES: Readonly<Record<Verdict, Grade>> = { delivered: 'good', dropped: 'bad', unknown: 'unknown' }
/** The lines of the topology that say the same. */
const LINES: Readonly<Record<Verdict, string>> = { delivered: 'up', dropped: 'down', unknown: 'unknown' }

const FIELDS = [
  { name: 'from', label: 'From', hint: 'server01', isNeeded: true },
  { name: 'to', label: 'To an address', hint: 'IP or MAC', isNeeded: true },
  { name: 'vlan', label: 'VLAN, for a MAC', hint: '', isNeeded: false },
  { name: 'vrf', label: 'VRF', hint: 'default', isNeeded: false },
] as const
const MAC = /^([\da-f]{2}:){5}[\da-f]{2}$/i

interface Traced extends Answer {
  readonly verdict: Verdict
  readonly paths: readonly Path[]
  readonly back?: { readonly paths: readonly Path[] }
}

/** By which nodes packets go from a host to an address and back, and where they are lost. */
export function Trace() {
  const { path, query, around } = useAddress()
  const { from = '', to = '', vlan = '', vrf = '' } = Object.fromEntries(query)
  const asked = { ...(MAC.test(to) ? { mac: to, vlan } : { ip: to }), from, vrf, bidir: 'true' }
  const isAsked = from !== '' && to !== ''
  const { answer, refusal, waiting } = useAnswer<Traced>(
    isAsked ? addressOf('/api/v1/trace', asked, around ?? '') : undefined,
  )
  const ask = (words: Words) => go(addressOf(path, words))
  return (
    <section class="answered" aria-busy={waiting}>
      <div class="title">
        <h1>Trace</h1>
        {isAsked && answer && !refusal && <State grade={GRADES[answer.verdict]}>{answer.verdict}</State>}
      </div>
      <form
        key={query.toString()}
        class="parameters"
        onSubmit={(event) => {
          event.preventDefault()
          ask(Object.fromEntries(new FormData(event.currentTarget)) as Words)
        }}
      >
        {FIELDS.map(({ name, label, hint, isNeeded }) => (
          <label key={name}>
            {label}
            <input
              name={name}
              defaultValue={query.get(name) ?? ''}
              placeholder={hint}
              required={isNeeded}
              autocapitalize="none"
              spellcheck={false}
            />
          </label>
        ))}
        <button type="submit" class="primary">
          Trace
        </button>
      </form>
      {refusal && !waiting && <Notes notes={[refusal.message]} grade="bad" />}
      {isAsked && waiting && <Waiting />}
      {isAsked && answer && !refusal && (
        <>
          <Notes notes={notesOf(answer, around)} />
          <Ways title="There" paths={answer.paths} />
          {answer.back && <Ways title="And back" paths={answer.back.paths} />}
        </>
      )}
    </section>
  )
}

/** All ways in one picture, and each in a line. */
function Ways({ title, paths }: { readonly title: string; readonly paths: readonly Path[] }) {
  const frame = useRef<HTMLDivElement>(null)
  const width = useWidth(frame)
  const { nodes, lines, box, height } = useMemo(() => drawingOf(paths, width), [paths, width])
  return (
    <section class="ways">
      <h2>{title}</h2>
      <div class="picture" ref={frame} style={{ height: `${height}px` }}>
        <svg class="lines" aria-hidden="true">
          {lines.map(({ d, verdict }) => (
            <path key={d} class={`line ${LINES[verdict]}`} d={d} />
          ))}
        </svg>
        <ul aria-label={`${title}: nodes`}>
          {nodes.map(({ name, x, y, ends, about }) => (
            <li key={name} style={{ left: `${x}px`, top: `${y}px`, width: `${box}px` }}>
              <Link
                to={addressOf('/node', { hostname: name })}
                class="node"
                title={[name, ...about].join('\n')}
              >
                <span class="name">{name}</span>
              </Link>
              {ends !== 'delivered' && (
                <span class="spot">
                  <Mark grade={GRADES[ends]} />
                </span>
              )}
            </li>
          ))}
        </ul>
      </div>
      <ol aria-label={`${title}: ways`}>
        {paths.map(({ id, verdict, hops, errors, unknown, warnings, mtu }) => (
          <li key={id}>
            <State grade={GRADES[verdict]}>{verdict}</State>
            <div>
              {hops
                .map(({ hostname, inPort, outPort }) => [inPort, hostname, outPort].filter(Boolean).join(' '))
                .join(' → ')}
              {[...errors, ...unknown, ...warnings].map(({ sentence }) => (
                <p key={sentence}>{sentence}</p>
              ))}
            </div>
            <span class="quiet">{mtu !== null && `MTU ${mtu}`}</span>
          </li>
        ))}
      </ol>
    </section>
  )
}
