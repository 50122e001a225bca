import type { EnrollmentMode } from '../../../model/settings/enrollment.ts'
import type { ReadAccessMode } from '../../../model/settings/read-access.ts'
import type { StoreHandle } from '../../../store/client/local-connection.ts'
import { readEnrollmentSettings } from '../../../store/settings/read.ts'
import { readReadAccess } from '../../../store/settings/read-access.ts'

/** The settings that `harden` restricts. */
export interface AccessSettings {
  readonly enrollment: EnrollmentMode
  readonly readAccess: ReadAccessMode
  readonly clearText: 'allowed' | 'refused'
}

/** Reads from the local replica. Rejects if it is down or has no data. */
export async function readAccessSettings(store: StoreHandle): Promise<AccessSettings> {
  const [{ choice }, readAccess, clearText] = await Promise.all([
    readEnrollmentSettings(store),
    readReadAccess(store),
    store.redis.hget(store.keys.cluster, 'clear-text'),
  ])
  if (readAccess === undefined) throw new Error("this server's Redis has no data yet")
  return { enrollment: choice, readAccess, clearText: clearText === 'refused' ? 'refused' : 'allowed' }
}
