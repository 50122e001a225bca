import { useState } from 'preact/hooks'
import { Age } from '../../components/age.tsx'
import { HostLink } from '../../components/common.tsx'
import { getDisplayValue } from '../../lib/display-value.ts'
import { useTimeZone } from '../../lib/time.ts'
import {
  CHANGE_KINDS,
  CHANGE_SIGNS,
  type ChangeCounts,
  type DifferenceGroup,
  type FieldChange,
  listFieldChanges,
} from './differences.ts'

const INITIAL_ROWS = 25
const PAGE_ROWS = 200

export function DifferenceList({ title, rows }: DifferenceGroup) {
  const [limit, setLimit] = useState(INITIAL_ROWS)
  const zone = useTimeZone()
  const shown = rows.slice(0, limit)
  return (
    <>
      <ul class="compare-rows" aria-label={title}>
        {shown.map((row, i) => {
          const kind = CHANGE_KINDS[row.dbState]
          const fields = listFieldChanges(row, zone)
          return (
            <li key={i} class={`compare-${kind}`}>
              <b>{CHANGE_SIGNS[kind]}</b>
              <HostLink name={row.hostname} />
              <span>{row.what}</span>
              <div>
                {fields.length > 0
                  ? fields.map((change) => <ChangedField key={change.field} {...change} />)
                  : String(getDisplayValue({ ...row }, 'change'))}
              </div>
              {row.lastChanged !== null && <Age time={row.lastChanged * 1000} />}
            </li>
          )
        })}
      </ul>
      {shown.length < rows.length && (
        <button type="button" class="compare-more" onClick={() => setLimit(limit + PAGE_ROWS)}>
          Show more ({rows.length - limit} left)
        </button>
      )}
    </>
  )
}

function ChangedField({ field, removed, added, isList }: FieldChange) {
  return (
    <p>
      <span class="muted">{field.replace(/[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`)}</span>{' '}
      {isList ? (
        <>
          {removed !== '' && <del>− {removed}</del>} {added !== '' && <ins>+ {added}</ins>}
        </>
      ) : (
        <>
          <del>{removed || 'none'}</del> → <ins>{added || 'none'}</ins>
        </>
      )}
    </p>
  )
}

export function Counts({ counts }: { readonly counts: ChangeCounts }) {
  return (
    <span class="compare-counts">
      {Object.values(CHANGE_KINDS)
        .filter((kind) => counts[kind] > 0)
        .map((kind) => (
          <span key={kind} class={kind} title={`${counts[kind]} ${kind}`}>
            {kind === 'changed' ? ` ${counts[kind]} changed` : ` ${CHANGE_SIGNS[kind]}${counts[kind]}`}
          </span>
        ))}
    </span>
  )
}
