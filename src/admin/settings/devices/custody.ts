/** Decides which devices a request holds for an administrator (settings/devices/device-hold.ts). */

import { isTokenDevice } from '../../../settings/devices/device-hold.ts'
import { type Device, listUsedCredentials } from '../../../settings/devices/schema.ts'
import type { PlanInputs } from '../framework/section.ts'

type Route = Pick<Device, 'address' | 'jump' | 'credential' | 'jumpCredential'>

export interface Custody extends Pick<Device, 'by' | 'isHeld'> {
  /** True if this request would otherwise give the device a secret that it did not have. */
  readonly isSecretWithheld?: true
}

/**
 * Returns the author and the hold of a device after a request.
 * @param replaced the credentials that the request adds or changes
 */
export function decideCustody(
  previous: Device | undefined,
  next: Route,
  replaced: ReadonlySet<string>,
  { by, isAdministrator }: Pick<PlanInputs, 'by' | 'isAdministrator'>,
): Custody {
  if (!previous || !isTokenDevice(previous)) return { by }
  // An export repeats what the token chose, so only other addresses show that an administrator chose them.
  const isRouteReplaced = next.address !== previous.address && (!next.jump || next.jump !== previous.jump)
  if (isAdministrator && isRouteReplaced) return { by }
  const isNewSecret = (name: string) => replaced.has(name) || !listUsedCredentials(previous).includes(name)
  if (listUsedCredentials(next).some(isNewSecret))
    return { by: previous.by, isHeld: true, isSecretWithheld: true }
  return { by: previous.by, isHeld: previous.isHeld }
}
