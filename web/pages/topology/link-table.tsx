import { useMemo } from 'preact/hooks'
import { formatAge } from '../../../src/text/format/duration.ts'
import { formatIsoSeconds } from '../../../src/text/parse/time.ts'
import type { Grade } from '../../components/common.tsx'
import { type Cell, lineWith, Table } from '../../components/table.tsx'
import { addressOf, go, useAddress } from '../../lib/router.ts'
import type { Bundle, Cable, LinkState } from './graph.ts'

export const LINK_WORDS: Readonly<Record<LinkState, string>> = {
  up: 'up',
  missing: 'not as planned',
  failed: 'BGP failed',
  down: 'down',
  unknown: 'not known',
}
export const LINK_GRADES: Readonly<Record<LinkState, Grade>> = {
  up: 'good',
  missing: 'coming',
  failed: 'bad',
  down: 'bad',
  unknown: 'unknown',
}

const OWN = 'hostname'
const HEADS = ['state', OWN, 'interface', 'peerHostname', 'peerInterface', 'since', 'why']

interface CablesProps {
  readonly title: string
  readonly bundles: readonly Bundle[]
  /** Only those of this host, whose end comes first and need not be named. */
  readonly of?: string
  /** Only those that are not up. */
  readonly areWrong?: boolean
}

/** Cables as a table. */
export function Cables({ title, bundles, of, areWrong = false }: CablesProps) {
  const { path, query } = useAddress()
  const rows = useMemo(
    () =>
      bundles
        .filter(({ between }) => of === undefined || between.includes(of))
        .flatMap(({ cables }) => cables.filter(({ state }) => !areWrong || state !== 'up'))
        .sort((a, b) => Number(a.state === 'up') - Number(b.state === 'up'))
        .map((cable) => lineWith(cellsOf(cable, of))),
    [bundles, of, areWrong],
  )
  if (rows.length === 0) return null
  const words = Object.fromEntries(query)
  return (
    <section>
      <h2>{title}</h2>
      <Table
        name={title}
        heads={HEADS.filter((head) => head !== OWN || of === undefined)}
        rows={rows}
        sort={words.sort ?? ''}
        onSort={(sort) => go(addressOf(path, { ...words, sort }), false)}
      />
    </section>
  )
}

function cellsOf({ ends, state, why, since }: Cable, of: string | undefined): Cell[] {
  const [one, other] = ends[1].hostname === of ? ends.toReversed() : ends
  return [
    { ...cell(LINK_WORDS[state]), grade: LINK_GRADES[state] },
    ...(of === undefined ? [host(one!)] : []),
    ...[cell(one!.port), host(other!), cell(other!.port)],
    since === undefined
      ? cell('-')
      : {
          text: `${formatAge(Date.now() - since * 1000)} ago`,
          order: since,
          title: formatIsoSeconds(since * 1000),
        },
    cell(why || '-'),
  ]
}

const cell = (text: string): Cell => ({ text, order: text })
const host = ({ hostname }: Cable['ends'][number]): Cell => ({ ...cell(hostname), isHost: true })
