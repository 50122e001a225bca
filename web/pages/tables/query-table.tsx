import { useMemo } from 'preact/hooks'
import { pluralize } from '../../../src/base/text/format/plurals-and-periods.ts'
import { compileTextSearch } from '../../../src/base/text/net/typed-address.ts'
import { formatIsoSeconds } from '../../../src/base/text/parse/time.ts'
import { ExplainingAlerts } from '../../components/explaining-alerts.tsx'
import { DataTable } from '../../components/table.tsx'
import { type ApiResponse, getResponseRows, toLazyRows } from '../../lib/api-rows.ts'
import { downloadFile } from '../../lib/download.ts'
import type { ApiQuery } from '../../lib/query-catalog.ts'
import type { UrlParams } from '../../lib/router.ts'
import { findRowLevel } from '../../lib/table/cells.ts'
import {
  describeFields,
  listColumns,
  omitRedundant,
  type TableColumn,
  toTableColumns,
} from '../../lib/table/columns.ts'
import { formatTableCsv, listCsvHeads } from '../../lib/table/csv.ts'
import { toShownRecords, toSourceRecords } from '../../lib/table/records.ts'
import { toQueryTitle } from '../../lib/table/subjects.ts'
import { useTimeZone } from '../../lib/time.ts'
import { addAlertColumn, useRowAlerts } from './row-alerts.ts'

interface QueryTableProps {
  readonly query: ApiQuery
  readonly params: UrlParams
  readonly response: ApiResponse
  /** The time that ages are relative to, in epoch milliseconds. */
  readonly now: number
  /** The page's own URL parameters. `columns` lists fields, or is empty for the default ones. */
  readonly view: Readonly<Record<'find' | 'sort' | 'columns' | 'problems', string>>
  readonly onChange: (pageParams: UrlParams) => void
}

export function QueryTable({ query, params, response, now, view, onChange }: QueryTableProps) {
  const { find, sort, columns: selection } = view
  const zone = useTimeZone()
  const [[list = '', schema = {}] = []] = query.listSchemas
  const reported = useMemo(() => toShownRecords(schema, getResponseRows(response, list)), [response])
  const { subjects, alertIds } = useRowAlerts(query.name, reported)
  const { fields, records, columns } = useMemo(() => {
    const { fields, records } = addAlertColumn(describeFields(schema, params), reported, alertIds)
    return { fields, records, columns: toTableColumns(fields, listColumns(fields, records)) }
  }, [alertIds])
  const defaults = useMemo(() => omitRedundant(fields, [...columns.keys()]), [columns])
  const { headers, rows } = useMemo(() => {
    const selected = [...columns.keys()].filter((field) => selection.split(',').includes(field))
    const headers = selected.length > 0 ? selected : defaults
    return { headers, rows: toLazyRows(fields, headers, records, now, zone) }
  }, [columns, selection, now, zone])
  const problemRows = useMemo(() => rows.filter(findRowLevel), [rows])
  const showsProblems = view.problems === 'true'
  const candidates = showsProblems ? problemRows : rows
  const isFiltering = find !== ''
  // Build the searchable text of all rows once, when filtering starts.
  const texts = useMemo(
    () => isFiltering && candidates.map((row) => headers.map((_, i) => row(i).text.toLowerCase()).join('\n')),
    [candidates, isFiltering],
  )
  const matching = useMemo(() => {
    const matches = compileTextSearch(find)
    return texts ? candidates.filter((_, i) => matches(texts[i]!)) : candidates
  }, [candidates, texts, find])
  const download = (extension: string, type: string, text: string) =>
    downloadFile(`${query.name}-${formatIsoSeconds(Date.now()).replaceAll(':', '')}.${extension}`, type, text)
  const formatCsv = () => {
    const declared = schema.items?.properties ?? {}
    const heads = listCsvHeads(declared, getResponseRows(response, list), selection.split(','))
    return formatTableCsv(declared, heads, toSourceRecords(matching.map(({ record }) => record!)))
  }
  return (
    <>
      {query.name === 'flows' && <ExplainingAlerts subjects={subjects} />}
      <div class="tools">
        <input
          type="search"
          aria-label="Filter rows"
          placeholder="Filter rows"
          value={find}
          onInput={(event) => onChange({ find: event.currentTarget.value })}
        />
        {(showsProblems || problemRows.length > 0) && (
          <label class="query-flag">
            <input
              type="checkbox"
              checked={showsProblems}
              onChange={(event) => onChange({ problems: event.currentTarget.checked ? 'true' : '' })}
            />
            Problems only ({problemRows.length})
          </label>
        )}
        <span class="muted" role="status">
          {matching.length < rows.length && `${matching.length} of `}
          {pluralize(rows.length, 'row')}
        </span>
        {rows.length > 0 && (
          <ColumnPicker
            columns={columns}
            shown={headers}
            onChange={(shown) => onChange({ columns: shown.join() === defaults.join() ? '' : shown.join() })}
          />
        )}
        <button type="button" onClick={() => download('csv', 'text/csv', formatCsv())}>
          CSV
        </button>
        <button
          type="button"
          onClick={() => download('json', 'application/json', JSON.stringify(response, null, 2))}
        >
          JSON
        </button>
      </div>
      {matching.length > 0 && (
        <DataTable
          name={toQueryTitle(query.name)}
          headers={headers}
          columns={columns}
          rows={matching}
          sort={sort}
          onSort={(value) => onChange({ sort: value })}
        />
      )}
    </>
  )
}

interface ColumnPickerProps {
  readonly columns: ReadonlyMap<string, TableColumn>
  readonly shown: readonly string[]
  readonly onChange: (shown: readonly string[]) => void
}

/** Selects the columns of the table and the CSV export. At least one stays selected. */
function ColumnPicker({ columns, shown, onChange }: ColumnPickerProps) {
  const toggle = (field: string, isShown: boolean) =>
    onChange([...columns.keys()].filter((other) => (other === field ? isShown : shown.includes(other))))
  return (
    <details class="columns">
      <summary>Columns</summary>
      <fieldset>
        <legend>Columns</legend>
        {[...columns].map(([field, { heading }]) => {
          const isShown = shown.includes(field)
          return (
            <label key={field}>
              <input
                type="checkbox"
                checked={isShown}
                disabled={isShown && shown.length === 1}
                onChange={(event) => toggle(field, event.currentTarget.checked)}
              />
              {heading}
            </label>
          )
        })}
      </fieldset>
    </details>
  )
}
