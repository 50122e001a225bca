import type { Credential } from '../../../contracts/devices/credential.ts'
import type { Device } from '../../../contracts/devices/device.ts'
import { ApiError, apiErrors } from '../../../contracts/messages/errors.ts'
import { readCredentials, readDevices } from '../../../store/settings/devices.ts'
import { type LocalStoreDeps, openLocalStore } from '../core/forward-to-master.ts'

/** Reads a device and its credential from the local replica. Throws ApiError if the device is unknown. */
export async function requireDevice(
  deps: LocalStoreDeps,
  name: string,
): Promise<{ device: Device; credential: Credential | undefined }> {
  const store = await openLocalStore(deps)
  const device = (await readDevices(store)).find((one) => one.name === name)
  if (!device) throw new ApiError(apiErrors.create('no-device', { name }))
  return { device, credential: (await readCredentials(store)).find((one) => one.name === device.credential) }
}
