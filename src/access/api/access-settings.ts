import { clearTextSetting } from '../../settings/clear-text/schema.ts'
import type { EnrollmentMode } from '../../settings/enrollment/modes.ts'
import { enrollmentSetting } from '../../settings/enrollment/schema.ts'
import type { ReadAccessMode } from '../../settings/read-access/modes.ts'
import type { StoreAccessMode } from '../../settings/store-access/schema.ts'
import { storeAccessSetting } from '../../settings/store-access/schema.ts'
import type { StoreHandle } from '../../store/client/local-connection.ts'
import { readReadAccess, readScalarSetting } from '../../store/settings/scalar.ts'

/** The settings that `harden` restricts. */
export interface AccessSettings {
  readonly enrollment: EnrollmentMode
  readonly readAccess: ReadAccessMode
  readonly storeAccess: StoreAccessMode
  readonly clearText: 'allowed' | 'refused'
}

/** Reads from the local replica. Rejects if it is down or has no data. */
export async function readAccessSettings(store: StoreHandle): Promise<AccessSettings> {
  const [enrollment, readAccess, storeAccess, clearText] = await Promise.all([
    readScalarSetting(store, enrollmentSetting),
    readReadAccess(store),
    readScalarSetting(store, storeAccessSetting),
    readScalarSetting(store, clearTextSetting),
  ])
  if (readAccess === undefined) throw new Error("this server's Redis has no data yet")
  return { enrollment, readAccess, storeAccess, clearText }
}
