import type { AdminRoute } from '../../contracts/protocol/route.ts'

/** Enough for the largest number of devices, with long names and their connection settings. */
const MAX_IMPORT_BYTES = 8_000_000

export const addCredentialRoute = {
  path: '/v1/credentials/add',
  role: 'administrator',
  auditName: 'netq add credential',
} satisfies AdminRoute

export const deleteCredentialRoute = {
  path: '/v1/credentials/delete',
  role: 'administrator',
  auditName: 'netq del credential',
} satisfies AdminRoute

export const showCredentialsRoute = { path: '/v1/credentials/show', role: 'anyone' } satisfies AdminRoute

export const addDeviceRoute = {
  path: '/v1/devices/add',
  role: 'administrator',
  auditName: 'netq add device',
  contactsOthers: true,
} satisfies AdminRoute

export const importDevicesRoute = {
  path: '/v1/devices/import',
  role: 'administrator',
  auditName: 'netq add devices',
  hasDryRun: true,
  contactsOthers: true,
  maxBodyBytes: MAX_IMPORT_BYTES,
} satisfies AdminRoute

export const acceptDeviceRoute = {
  path: '/v1/devices/accept',
  role: 'administrator',
  auditName: 'netq accept device',
  contactsOthers: true,
} satisfies AdminRoute

export const acceptJumpHostRoute = {
  path: '/v1/devices/accept-jump-host',
  role: 'administrator',
  auditName: 'netq accept jump-host',
} satisfies AdminRoute

export const testProfileRoute = {
  path: '/v1/devices/test-profile',
  role: 'administrator',
  auditName: 'netq test profile',
  contactsOthers: true,
  maxBodyBytes: MAX_IMPORT_BYTES,
} satisfies AdminRoute

export const recordDeviceRoute = {
  path: '/v1/devices/record',
  role: 'administrator',
  auditName: 'netq record device',
  contactsOthers: true,
} satisfies AdminRoute

export const deleteDeviceRoute = {
  path: '/v1/devices/delete',
  role: 'administrator',
  auditName: 'netq del device',
} satisfies AdminRoute
