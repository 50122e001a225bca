import { getTransport } from '../../../contracts/devices/drivers.ts'
import { parseDeviceFingerprint } from '../../../contracts/devices/fingerprint.ts'
import { type CommandResult, commandResults } from '../../../contracts/messages/command-results.ts'
import { ApiError, apiErrors } from '../../../contracts/messages/errors.ts'
import { PROTOCOL_VERSIONS } from '../../../contracts/protocol/version.ts'
import { writeSetting } from '../core/forward-to-master.ts'
import { requireProtocol } from '../core/require-protocol.ts'
import { CHANGED_MEANWHILE, type DeviceDeps } from './device-adder.ts'
import { requireDevice } from './require-device.ts'

/** Runs `netq accept device`: pins a fingerprint. The device is then polled at once. */
export async function acceptDevice(
  deps: DeviceDeps,
  name: string,
  typed: string,
  by: string,
): Promise<CommandResult> {
  const refuse = (problem: string) => new ApiError(apiErrors.create('bad-device-fingerprint', { problem }))
  const { device: previous, credential } = await requireDevice(deps, name)
  const parsed = parseDeviceFingerprint(previous.driver, typed)
  if ('problem' in parsed) throw refuse(parsed.problem)
  await requireProtocol(deps, PROTOCOL_VERSIONS.commandDrivers)
  // Pollers notice a change by a later time, and the servers' clocks may differ.
  const created = Math.max(Date.now(), previous.created + 1, (credential?.created ?? 0) + 1)
  const device = { ...previous, ...parsed, created, by }
  const edit = { do: 'put-device', device, mayMove: false, replaces: previous.created } as const
  const { outcome } = await writeSetting(deps, 'devices', edit)
  if (outcome === 'NOCREDENTIAL')
    throw new ApiError(apiErrors.create('no-credential', { name: device.credential }))
  if (outcome !== 'UPDATED') throw refuse(CHANGED_MEANWHILE)
  return commandResults.create('device-accepted', { name, identity: getTransport(device.driver).identity! })
}
