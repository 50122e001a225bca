import { OUTAGE_SERIES, type OutageState } from '../../protocol/outages/outage.ts'
import { parseOutageRows } from '../../protocol/outages/outage-rows.ts'
import type { StoreHandle } from '../client/local-connection.ts'
import { readAlertingStatus, scanObserved } from './alerts.ts'

const FIELD_PREFIX = `${OUTAGE_SERIES.table}\t${OUTAGE_SERIES.host}\t`

/** Reads the open and the recent outages and gaps. */
export async function readOutageState(store: StoreHandle): Promise<OutageState> {
  // First, so that the rows are at least as new.
  const recordedUntil = (await readAlertingStatus(store))?.outagesRecordedUntil
  const fields = Object.entries(await scanObserved(store, `${FIELD_PREFIX}*`))
  return {
    ...parseOutageRows(fields.map(([field, text]) => [field.slice(FIELD_PREFIX.length), text])),
    recordedUntil,
  }
}
