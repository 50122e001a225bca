import type { ComponentChildren } from 'preact'
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import type { AdminAction } from '../../../src/protocol/console/console-api.ts'
import { useLocation } from '../../lib/router.ts'
import type { ObjectEdit } from './object-form.tsx'
import { listRows, listUnusedNames, type SettingsSection } from './section-model.ts'

/** A long section must not push the others of its group far down. */
const FIRST_ROW_COUNT = 12
const ADDED_ROW_COUNT = 100

interface SectionListProps {
  readonly section: SettingsSection
  /** True if the page should scroll to this section. */
  readonly isTarget: boolean
  /** The outcome of the last change. */
  readonly children: ComponentChildren
  readonly onEdit: (edit: ObjectEdit) => void
  readonly onAction: (action: AdminAction) => void
}

export function SectionList({ section, isTarget, children, onEdit, onAction }: SectionListProps) {
  const { form, schema, noun, fixedFields } = section
  const { action } = form
  const element = useRef<HTMLElement>(null)
  const [search, setSearch] = useState('')
  const [rowCount, setRowCount] = useState(FIRST_ROW_COUNT)
  const { visit } = useLocation()
  useLayoutEffect(() => {
    if (isTarget) element.current?.scrollIntoView()
  }, [isTarget, visit])
  const rows = listRows(section)
  const matching = rows.filter(({ name, title, text = '' }) =>
    `${name} ${title} ${text}`.toLowerCase().includes(search.trim().toLowerCase()),
  )
  const toButton = (label: string, subject: string, onClick: () => void) => (
    <button type="button" aria-label={`${label} ${subject}`} onClick={onClick}>
      {label}
    </button>
  )
  return (
    <section ref={element} class="settings-section" aria-label={form.title}>
      <div class="settings-heading">
        <div>
          <h2>{form.title}</h2>
          <p class="muted">{schema.description}</p>
        </div>
        {(!fixedFields || listUnusedNames(section).length > 0) && (
          <button type="button" onClick={() => onEdit({ section, do: 'add', name: '' })}>
            Add {noun}
          </button>
        )}
      </div>
      {children}
      {(rows.length > FIRST_ROW_COUNT || search !== '') && (
        <input
          type="search"
          aria-label={`Search ${form.title}`}
          placeholder={`Search ${rows.length} entries`}
          value={search}
          onInput={(event) => setSearch(event.currentTarget.value)}
        />
      )}
      <ul class="settings-list">
        {matching.slice(0, rowCount).map(({ name, title, text, value, removal }) => (
          <li key={name} class="settings-row">
            <p>
              <strong>{title}</strong> <span class="muted">{text}</span>
            </p>
            {value !== undefined && <span class="settings-value">{value}</span>}
            <div class="settings-buttons">
              {action &&
                toButton(action.label, title, () =>
                  onAction({ title: action.toTitle(name), toWords: () => action.toWords(name) }),
                )}
              {toButton('Edit', title, () => onEdit({ section, do: 'set', name }))}
              {removal && toButton(removal, title, () => onEdit({ section, do: 'delete', name }))}
            </div>
          </li>
        ))}
        {matching.length === 0 && <li class="muted">{rows.length > 0 ? 'Nothing matches.' : 'None yet.'}</li>}
        {matching.length > rowCount && (
          <li class="settings-row">
            <p class="muted">
              Showing {rowCount} of {matching.length}.
            </p>
            <button type="button" onClick={() => setRowCount(rowCount + ADDED_ROW_COUNT)}>
              Show more
            </button>
          </li>
        )}
      </ul>
    </section>
  )
}
