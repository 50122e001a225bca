/** Finds the open alert that explains each failing row of a table. */

import { useMemo } from 'preact/hooks'
import { type AlertSubject, findExplainingAlerts } from '../../lib/alert-subjects.ts'
import type { ApiRow } from '../../lib/api-rows.ts'
import type { FieldSchema, FieldSchemas } from '../../lib/table/columns.ts'
import { useAlertsResponse } from '../alerts/use-alerts.tsx'
import { toRowSubject } from './row-subjects.ts'

/** Each row is compared with every condition of every alert, on each poll. */
const MAX_MATCHED_ROWS = 2000

export interface RowAlerts {
  readonly subjects: readonly AlertSubject[]
  /** The worst alert of each row that has one. The map is the same one until an ID changes. */
  readonly alertIds: ReadonlyMap<ApiRow, string>
}

export function useRowAlerts(query: string, rows: readonly ApiRow[]): RowAlerts {
  const failing = useMemo(
    () =>
      rows
        .flatMap((row) => {
          const subject = toRowSubject(query, row)
          return subject ? { row, subject } : []
        })
        .slice(0, MAX_MATCHED_ROWS),
    [rows],
  )
  const response = useAlertsResponse(failing.length > 0)
  const ids = useMemo(
    () => failing.map(({ subject }) => findExplainingAlerts(response?.alerts ?? [], subject)[0]?.id),
    [failing, response],
  )
  return useMemo(
    () => ({
      subjects: failing.map(({ subject }) => subject),
      alertIds: new Map(failing.flatMap(({ row }, i) => (ids[i] === undefined ? [] : [[row, ids[i]]]))),
    }),
    [failing, ids.join()],
  )
}

/** Adds the column `Alert` after the state, if any row has one. */
export function addAlertColumn(
  fields: FieldSchemas,
  rows: readonly ApiRow[],
  alertIds: RowAlerts['alertIds'],
) {
  if (alertIds.size === 0) return { fields, records: rows }
  const position = (fields.state?.position ?? 0) + 0.5
  const openAlert: FieldSchema = { heading: 'Alert', position, 'x-format': 'alert-id' }
  return {
    fields: { ...fields, openAlert },
    records: rows.map((row) => (alertIds.has(row) ? { ...row, openAlert: alertIds.get(row) } : row)),
  }
}
