/**
 * The commands that edit one device or credential. None starts over after a conflict, because the operator
 * has not seen the address or the fingerprint that the other edit stored.
 */

import { naturalCompare } from '../../../base/text/format/natural-sort.ts'
import { formatShortList } from '../../../base/text/format/short-list.ts'
import { formatJumpHost, isSameJumpHost, parseJumpHost } from '../../../base/text/net/jump-host.ts'
import { type CommandResult, commandResults } from '../../../protocol/messages/command-results.ts'
import { ApiError, apiErrors } from '../../../protocol/messages/errors.ts'
import {
  type ConfigurationEdit,
  type RecordWrite,
  toRecordWrite,
} from '../../../settings/configuration-edit.ts'
import { type Credential, type Login, MAX_CREDENTIALS } from '../../../settings/devices/credential.ts'
import { isTokenDevice, toHeldDevice } from '../../../settings/devices/device-hold.ts'
import { describeLoginMismatch, getTransport } from '../../../settings/devices/drivers.ts'
import { parseDeviceFingerprint } from '../../../settings/devices/fingerprint.ts'
import {
  describeSharedPassword,
  findJumpCredential,
  sharesCredential,
} from '../../../settings/devices/jump-credential.ts'
import { type Device, listUsedCredentials, MAX_DEVICES } from '../../../settings/devices/schema.ts'
import type { NamedSettingRecord } from '../../../settings/framework/named-setting.ts'
import type { SecretStoreHandle } from '../../../store/secrets/records.ts'
import { readCredentials, readDevices, readDevicesWithCredentials } from '../../../store/settings/devices.ts'
import type { EditContext } from '../framework/section.ts'
import { chooseLaterTime } from './section.ts'

export const CHANGED_MEANWHILE =
  'the device has just been changed, or this server lags behind the master. Try again'

/** Adds or replaces a device. The precondition `valid-device` explains the options. */
export function buildDeviceEdit(
  device: Device,
  options: { readonly mayMove?: boolean; readonly replaces?: number },
): ConfigurationEdit {
  const requires = { is: 'valid-device', maxRecords: MAX_DEVICES, mayMove: false, ...options } as const
  return { records: [{ ...toRecordWrite('devices', device.name, device), requires }] }
}

/** Adds or replaces a credential. The master holds the devices that an API token has pointed it at. */
export async function putCredential(
  context: EditContext,
  base: NamedSettingRecord,
  login: Login,
): Promise<CommandResult[]> {
  const { name } = base
  const store = await context.openStore()
  const users = (await readDevices(store)).filter((device) => listUsedCredentials(device).includes(name))
  for (const device of users) {
    const mismatch = describeLoginMismatch(device.driver, login.type)
    const problem = `It is used by ${device.name}, and ${mismatch}. Give the new credential another name`
    if (mismatch) throw new ApiError(apiErrors.create('bad-credential', { problem }))
  }
  const previous = (await readCredentials(store)).filter((credential) => credential.name === name)
  const shared = users.find(sharesCredential)
  if (shared && login.type === 'password' && previous[0]?.login.type !== 'password') {
    const problem = `It is used by ${shared.name}, and ${describeSharedPassword('jump-credential')}`
    throw new ApiError(apiErrors.create('bad-credential', { problem }))
  }
  const created = chooseLaterTime(base.created, [...previous, ...users])
  const record: RecordWrite = {
    ...toRecordWrite('credentials', name, { ...base, created, login }),
    requires: { is: 'within-limit', maxRecords: MAX_CREDENTIALS },
    holdsDevices: true,
  }
  const { outcome, hasReplaced, devices: held } = await context.write({ records: [record] })
  if (outcome === 'FULL') throw new ApiError(apiErrors.create('many-credentials', { limit: MAX_CREDENTIALS }))
  const result = hasReplaced
    ? commandResults.create('credential-replaced', { name, devices: users.length })
    : commandResults.create('credential-added', { name })
  return [result, ...describeHeldDevices(held, users)]
}

/** @param known this replica's devices, which may lack one that a token has just added */
function describeHeldDevices(names: readonly string[], known: readonly Device[]): CommandResult[] {
  const byName = new Map(known.map((device) => [device.name, device]))
  return names.toSorted(naturalCompare).map((name) => {
    const device = byName.get(name) ?? { name, address: 'the address in netq show devices' }
    return commandResults.create('device-held', toHeldDevice(device))
  })
}

export async function deleteCredential(context: EditContext, name: string): Promise<void> {
  const { outcome, devices: users } = await context.write({
    records: [{ hash: 'credentials', field: name, text: '', requires: { is: 'unused-credential' } }],
  })
  if (outcome === 'UNKNOWN') throw new ApiError(apiErrors.create('no-credential', { name }))
  if (outcome === 'USED') {
    const devices = formatShortList(users.toSorted(naturalCompare))
    throw new ApiError(apiErrors.create('credential-in-use', { name, devices }))
  }
}

export async function deleteDevice(context: EditContext, name: string): Promise<void> {
  const { outcome } = await context.write({
    records: [{ hash: 'devices', field: name, text: '', requires: { is: 'existing' } }],
  })
  if (outcome === 'UNKNOWN') throw new ApiError(apiErrors.create('no-device', { name }))
}

/** Runs `netq accept device`: ends a hold, pins a fingerprint, or both. The device is then polled at once. */
export async function acceptDevice(
  context: EditContext,
  name: string,
  typed: string | undefined,
  by: string,
): Promise<CommandResult[]> {
  const refuse = (problem: string) => new ApiError(apiErrors.create('bad-device-fingerprint', { problem }))
  const { device: previous, credential } = await requireDevice(await context.openStore(), name)
  if (typed === undefined && !isTokenDevice(previous))
    throw new ApiError(apiErrors.create('device-not-held', { name }))
  const parsed = typed === undefined ? undefined : parseDeviceFingerprint(previous.driver, typed)
  if (parsed && 'problem' in parsed) throw refuse(parsed.problem)
  const created = chooseLaterTime(Date.now(), [previous, credential])
  // A first fingerprint is accepted as a routine, which says nothing about the address that a token chose.
  const isReleased = typed === undefined || previous.isHeld === true
  const author = isReleased ? by : keepTokenAuthor(previous, by)
  const device = { ...previous, ...parsed, created, by: author, isHeld: undefined }
  const { outcome } = await context.write(buildDeviceEdit(device, { replaces: previous.created }))
  if (outcome === 'NOCREDENTIAL')
    throw new ApiError(apiErrors.create('no-credential', { name: device.credential }))
  if (outcome !== 'OK')
    throw parsed
      ? refuse(CHANGED_MEANWHILE)
      : new ApiError(apiErrors.create('bad-device', { problems: [CHANGED_MEANWHILE] }))
  const { identity } = getTransport(device.driver)
  return [
    ...(parsed ? [commandResults.create('device-accepted', { name, identity: identity! })] : []),
    ...(isReleased ? [commandResults.create('device-released', toHeldDevice(device))] : []),
  ]
}

const keepTokenAuthor = (previous: Device, by: string): string => (isTokenDevice(previous) ? previous.by : by)

/** Runs `netq accept jump-host`: pins its key for every device behind it. */
export async function acceptJumpHost(
  context: EditContext,
  name: string,
  typed: string,
  by: string,
): Promise<CommandResult> {
  const refuse = (problem: string) => new ApiError(apiErrors.create('bad-device-fingerprint', { problem }))
  const host = parseJumpHost(name)
  const devices = (await readDevices(await context.openStore())).filter(({ jump }) =>
    isSameJumpHost(jump, host && formatJumpHost(host)),
  )
  if (!host || !devices[0]) throw refuse('no device uses that jump host')
  const parsed = parseDeviceFingerprint(devices[0].driver, typed)
  if ('problem' in parsed) throw refuse(parsed.problem)
  for (const previous of devices) {
    const device = {
      ...previous,
      jumpFingerprint: parsed.fingerprint,
      created: chooseLaterTime(Date.now(), [previous]),
      by: keepTokenAuthor(previous, by),
    }
    const { outcome } = await context.write(buildDeviceEdit(device, { replaces: previous.created }))
    if (outcome !== 'OK') throw refuse(CHANGED_MEANWHILE)
  }
  return commandResults.create('jump-host-accepted', { address: host.address })
}

/** Reads a device and its credential from the local replica. Throws ApiError if the device is unknown. */
export async function requireDevice(
  store: SecretStoreHandle,
  name: string,
): Promise<{ device: Device; credential: Credential | undefined; jumpCredential: Credential | undefined }> {
  const { devices, credentials } = await readDevicesWithCredentials(store)
  const device = devices.find((one) => one.name === name)
  if (!device) throw new ApiError(apiErrors.create('no-device', { name }))
  const find = (wanted: string) => credentials.find((one) => one.name === wanted)
  return { device, credential: find(device.credential), jumpCredential: findJumpCredential(device, find) }
}
