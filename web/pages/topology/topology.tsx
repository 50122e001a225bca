import { useMemo, useRef } from 'preact/hooks'
import { formatAge } from '../../../src/text/format/duration.ts'
import { type Grade, HostLink, Link, Mark, Notes, Waiting } from '../../components/common.tsx'
import { addressOf, go, useAddress } from '../../lib/router.ts'
import { useWidth } from '../../lib/use-width.ts'
import type { Bundle, LinkState, WiredNode, Wiring } from './graph.ts'
import { BOX, type Layout, LINES, layoutOf } from './layout.ts'
import { Cables, LINK_GRADES, LINK_WORDS } from './link-table.tsx'
import { levelsOf } from './tiers.ts'
import { useWiring } from './use-topology.ts'

/** From this age on what was seen is told as past, in milliseconds. */
const OLD_MS = 30_000
/** More boxes help nobody, and take the browser long. */
const MOST = 1500

/** Who is wired to whom, and what is wrong between them: of all, or of who is found and the neighbours. */
export function Topology() {
  const { path, query, around } = useAddress()
  const { answer, refusal, age } = useWiring(around)
  const find = query.get('find') ?? ''
  const seen = useMemo(() => answer && partOf(answer.wiring, find), [answer, find])
  // The age changes every second, and the picture does not.
  const picture = useMemo(() => seen && answer && <Picture {...seen} all={answer.wiring} />, [seen])
  if (!answer || !seen) return refusal ? <Notes notes={[refusal.message]} grade="bad" /> : <Waiting />
  const isOld = age > OLD_MS && around === undefined
  const { boasting, nodes } = answer.wiring
  const more = seen.nodes.size - MOST
  return (
    <>
      <div class="title">
        <h1>Topology</h1>
        <span class={isOld || around !== undefined ? 'live off' : 'live'}>
          {around !== undefined ? 'the past' : isOld ? `as of ${formatAge(age)} ago` : 'live'}
        </span>
      </div>
      {refusal && <Notes notes={[`${refusal.message} What you see here is from before.`]} grade="bad" />}
      <Notes
        notes={[
          ...answer.notes,
          ...boasting.map((name) => `${name} tells of more neighbours than any has: some are left out.`),
          ...(more > 0 ? [`${more} nodes are not drawn: find those that you look for.`] : []),
        ]}
      />
      <div class="tools">
        <input
          type="search"
          aria-label="Find a host and its neighbours"
          placeholder="Find a host"
          value={find}
          onInput={(event) => go(addressOf(path, { find: event.currentTarget.value }), false)}
        />
        <Legend bundles={seen.bundles} />
        {find !== '' && <Link to={path}>All nodes</Link>}
        {seen.bundles.length > LINES && (
          <span class="quiet">Links that are up are drawn once you choose a node.</span>
        )}
      </div>
      {find === '' && <Cables title="What is wrong" bundles={seen.bundles} areWrong />}
      {nodes.size === 0 ? (
        <p class="quiet">No agent has reported yet.</p>
      ) : seen.nodes.size === 0 ? (
        <p class="quiet">No host is called so.</p>
      ) : (
        picture
      )}
      {seen.found.size === 1 && (
        <p>
          All about <HostLink name={[...seen.found][0]!} />
        </p>
      )}
      {find !== '' && <Cables title="Links" bundles={seen.bundles} />}
    </>
  )
}

interface Part extends Pick<Wiring, 'nodes' | 'bundles'> {
  /** Those that were looked for; empty: all are shown. */
  readonly found: ReadonlySet<string>
}

/** Who is called so, with the neighbours; one whose whole name it is stands for itself alone. */
function partOf({ nodes, bundles }: Wiring, find: string): Part {
  const wanted = find.trim().toLowerCase()
  if (wanted === '') return { nodes, bundles, found: new Set() }
  const found = new Set(
    nodes.has(wanted) ? [wanted] : [...nodes.keys()].filter((name) => name.includes(wanted)),
  )
  const own = bundles.filter(({ between }) => between.some((name) => found.has(name)))
  const near = new Set([...found, ...own.flatMap(({ between }) => between)])
  return { nodes: new Map([...nodes].filter(([name]) => near.has(name))), bundles: own, found }
}

/** How many links there are of each state, with the line that stands for it. */
function Legend({ bundles }: Pick<Part, 'bundles'>) {
  const states = bundles.flatMap(({ cables }) => cables.map(({ state }) => state))
  return (
    <ul class="legend" aria-label="Links">
      {(Object.keys(LINK_WORDS) as LinkState[]).map((state) => {
        const count = states.filter((one) => one === state).length
        if (count === 0 && state !== 'up') return null
        return (
          <li key={state}>
            <svg width="28" height="12" aria-hidden="true">
              <path class={`line ${state}`} d="M0 6h28" />
            </svg>
            {count} {LINK_WORDS[state]}
          </li>
        )
      })}
    </ul>
  )
}

function Picture({ nodes, bundles, found, all }: Part & { readonly all: Wiring }) {
  const frame = useRef<HTMLDivElement>(null)
  const width = useWidth(frame)
  const levels = useMemo(() => levelsOf(all), [all])
  const drawn = useMemo(() => {
    // Who has an agent comes first: others are whatever somebody says.
    const first = [...nodes.values()].sort((a, b) => Number(!a.agent) - Number(!b.agent)).slice(0, MOST)
    const names = new Set(first.map(({ name }) => name))
    const shown = [...nodes.keys()].filter((name) => names.has(name))
    const between = bundles.filter((bundle) => bundle.between.every((name) => names.has(name)))
    return {
      bundles: between.length > LINES ? between.filter(({ state }) => state !== 'up') : between,
      nodes: shown.map((name) => nodes.get(name)!),
      layout: layoutOf(new Map(shown.map((name) => [name, levels.get(name)])), between, width),
    }
  }, [nodes, bundles, levels, width])
  const { layout } = drawn
  return (
    <div
      class={`picture ${layout.isDense ? 'dense' : ''}`}
      ref={frame}
      style={{ height: `${layout.height}px` }}
    >
      {layout.racks.map(({ x, y, width, height }) => (
        <div
          key={`${x} ${y}`}
          class="rack"
          style={{ left: `${x}px`, top: `${y}px`, width: `${width}px`, height: `${height}px` }}
        />
      ))}
      <Lines bundles={drawn.bundles} layout={layout} levels={levels} />
      <ul aria-label="Nodes">
        {drawn.nodes.map((node) => (
          <Box key={node.name} node={node} layout={layout} isFound={found.has(node.name)} />
        ))}
      </ul>
    </div>
  )
}

const AGENTS: Readonly<Record<string, readonly [Grade, string]>> = {
  Fresh: ['good', ''],
  Waiting: ['coming', 'waiting'],
  Rotten: ['bad', 'silent'],
}

function Box({ node, layout, isFound }: { node: WiredNode; layout: Layout; isFound: boolean }) {
  const { name, agent = '', failed } = node
  const [grade, word] = AGENTS[agent] ?? ['unknown', 'no agent']
  const said = [word, ...failed].filter((one) => one !== '')
  const { x, y } = layout.places.get(name)!
  return (
    <li style={{ left: `${x}px`, top: `${y}px`, width: `${layout.box}px` }}>
      <Link
        to={addressOf('/topology', { find: name })}
        class={`node ${agent === '' ? 'others' : ''} ${isFound ? 'found' : ''}`}
        title={[name, ...said].join('\n')}
      >
        <span class="name">{name}</span>
        {said.length > 0 && <span class="word">{said[0]}</span>}
      </Link>
      {said.length > 0 && (
        <span class="spot">
          <Mark grade={failed.length > 0 ? 'bad' : grade} />
        </span>
      )}
    </li>
  )
}

interface LinesProps {
  readonly bundles: readonly Bundle[]
  readonly layout: Layout
  readonly levels: ReadonlyMap<string, number | undefined>
}

/** A line between each two nodes. What it says is also in the table: nobody has to see it. */
function Lines({ bundles, layout, levels }: LinesProps) {
  const lines = bundles.map((bundle) => ({ ...bundle, ...curveOf(bundle, layout) }))
  const isWithin = ({ between }: Bundle) => between.every((name) => (levels.get(name) ?? 0) < 2)
  const isUp = ({ state }: Bundle) => state === 'up'
  const wrong = lines.filter((line) => !isUp(line))
  const drawn = [
    // Lines to other racks go behind those on their way.
    ['behind', lines.filter((line) => isUp(line) && !isWithin(line))],
    // Where servers stand below each other their place says to whom they are wired.
    ['within', [...lines.filter((line) => isUp(line) && isWithin(line) && !layout.isDense), ...wrong]],
  ] as const
  return (
    <>
      {drawn.map(([where, some]) => (
        <svg key={where} class={`lines ${where}`} aria-hidden="true">
          {some.map(({ between, state, d }) => (
            <path key={between.join(' ')} class={`line ${state}`} d={d} />
          ))}
        </svg>
      ))}
      {wrong.map(({ between, state, x, y }) => (
        <span key={between.join(' ')} class="spot" style={{ left: `${x}px`, top: `${y}px` }}>
          <Mark grade={LINK_GRADES[state]} />
        </span>
      ))}
    </>
  )
}

/** From the lower side of the upper box to the upper side of the lower one; or beside each other, between. */
function curveOf({ between }: Bundle, { places, turns, box }: Layout): { d: string; x: number; y: number } {
  const [a, b] = between
    .map((name) => ({ ...places.get(name)!, turn: turns.get(name) ?? 0 }))
    .sort((one, other) => one.y - other.y || one.x - other.x)
  const [from, to] = [a!.x + box / 2, b!.x + box / 2]
  const x = (from + to) / 2
  if (a!.y === b!.y) {
    const isNext = to - from < 2 * box
    const [y, rise] = [a!.y + (isNext ? BOX / 2 : 0), isNext ? 0 : 32]
    return { d: `M${from} ${y}C${from} ${y - rise} ${to} ${y - rise} ${to} ${y}`, x, y: y - rise * 0.75 }
  }
  const [own, bottom] = [a!.y + BOX, b!.y]
  // First past the rows below its own.
  const top = a!.turn < bottom ? Math.max(own, a!.turn) : own
  const half = (top + bottom) / 2
  return { d: `M${from} ${own}V${top}C${from} ${half} ${to} ${half} ${to} ${bottom}`, x, y: half }
}
