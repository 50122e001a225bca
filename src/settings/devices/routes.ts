import { toPrintable } from '../../base/text/format/table.ts'
import type { AdminRoute, Zod } from '../../protocol/core/route.ts'
import { namedRequest } from '../framework/routes.ts'

/** Enough for the largest number of devices, with long names and their connection settings. */
const MAX_IMPORT_BYTES = 8_000_000

/** Text that a reply repeats, and a terminal prints. */
const describePrintedText = (z: Zod) => z.string().max(2000).transform(toPrintable)

function describeDeviceEntry(z: Zod) {
  const text = z.string().max(1000).optional()
  const connectionSetting = z.object({
    name: describePrintedText(z),
    transport: z.enum(['ssh', 'eapi']).optional(),
    port: text,
    jump: text,
  })
  return z.object({
    address: text,
    name: text,
    port: text,
    credential: text,
    driver: text,
    fingerprint: text,
    /** From an Ansible inventory. Unlike `driver`, it does not count with an SNMP credential. */
    networkOs: text,
    settings: z.array(connectionSetting).max(200).optional(),
    jump: text,
    jumpCredential: text,
    jumpFingerprint: text,
  })
}

export const addCredentialRoute = {
  path: '/v1/credentials/add',
  role: 'administrator',
  auditName: 'netq add credential',
  // The values are pairs in a list, all of which the audit log hides.
  schema: (z) => z.object({ type: z.string(), values: z.array(z.tuple([z.string(), z.string()])) }),
  invalid: 'invalid credential',
} satisfies AdminRoute

export const deleteCredentialRoute = {
  path: '/v1/credentials/delete',
  role: 'administrator',
  auditName: 'netq del credential',
  ...namedRequest,
} satisfies AdminRoute

export const showCredentialsRoute = { path: '/v1/credentials/show', role: 'reader' } satisfies AdminRoute

export const addDeviceRoute = {
  path: '/v1/devices/add',
  role: 'administrator',
  auditName: 'netq add device',
  contactsOthers: true,
  schema: (z) => describeDeviceEntry(z).extend({ force: z.boolean().optional() }),
  invalid: 'invalid device',
} satisfies AdminRoute

export const importDevicesRoute = {
  path: '/v1/devices/import',
  role: 'administrator',
  auditName: 'netq add devices',
  hasDryRun: true,
  contactsOthers: true,
  maxBodyBytes: MAX_IMPORT_BYTES,
  // The CLI parses the file, and sends its mistakes along so that all are reported together.
  schema: (z) =>
    z.object({
      file: describePrintedText(z),
      entries: z.array(describeDeviceEntry(z).extend({ line: z.int() })),
      mistakes: z.array(z.object({ line: z.exactOptional(z.int()), problem: describePrintedText(z) })),
      warnings: z.array(describePrintedText(z)).optional(),
      /** For the entries that name none. */
      credential: z.string().optional(),
      driver: z.string().max(1000).optional(),
      jumpCredential: z.string().max(1000).optional(),
      dryRun: z.boolean().optional(),
      force: z.boolean().optional(),
    }),
  invalid: 'invalid devices',
} satisfies AdminRoute

export const acceptDeviceRoute = {
  path: '/v1/devices/accept',
  role: 'administrator',
  auditName: 'netq accept device',
  contactsOthers: true,
  schema: (z) => z.object({ fingerprint: z.string().max(1000).optional() }),
  invalid: 'invalid fingerprint',
} satisfies AdminRoute

export const acceptJumpHostRoute = {
  path: '/v1/devices/accept-jump-host',
  role: 'administrator',
  auditName: 'netq accept jump-host',
  schema: (z) => z.object({ fingerprint: z.string().max(1000) }),
  invalid: 'invalid fingerprint',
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
  ...namedRequest,
} satisfies AdminRoute

export const deleteDeviceRoute = {
  path: '/v1/devices/delete',
  role: 'administrator',
  auditName: 'netq del device',
  ...namedRequest,
} satisfies AdminRoute
