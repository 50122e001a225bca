import { parseVerdictRows, VERDICT_SERIES, type VerdictState } from '../../protocol/checks/verdict-record.ts'
import type { StoreHandle } from '../client/local-connection.ts'
import { readAlertingStatus, scanObserved } from './alerts.ts'

const FIELD_PREFIX = `${VERDICT_SERIES.table}\t${VERDICT_SERIES.host}\t`

/** Reads the latest record of each subject. */
export async function readVerdictState(store: StoreHandle): Promise<VerdictState> {
  // First, so that the rows are at least as new.
  const recordedUntil = (await readAlertingStatus(store))?.verdictsRecordedUntil
  const fields = Object.entries(await scanObserved(store, `${FIELD_PREFIX}*`))
  return {
    ...parseVerdictRows(fields.map(([field, text]) => [field.slice(FIELD_PREFIX.length), text])),
    recordedUntil,
  }
}
