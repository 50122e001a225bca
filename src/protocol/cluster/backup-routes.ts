import type { AdminRoute, Zod } from '../core/route.ts'

const buildRestoreSchema = (z: Zod) =>
  z.object({
    /** A path, or the name of a backup that `show backups` lists. */
    file: z.string().min(1),
    /** The content of an age identity file, for an encrypted backup. It is never stored or logged. */
    privateKey: z.string().optional().catch(undefined),
    /** The content of another cluster's secrets key file. It is never stored or logged either. */
    secretsKey: z.string().optional().catch(undefined),
  })

export const backUpRoute = {
  path: '/v1/backup',
  role: 'administrator',
  auditName: 'netq config ts backup',
} satisfies AdminRoute

export const showBackupsRoute = { path: '/v1/backups/show', role: 'reader' } satisfies AdminRoute

export const restoreDataRoute = {
  path: '/v1/restore',
  role: 'administrator',
  auditName: 'netq config ts restore',
  schema: buildRestoreSchema,
  invalid: { code: 'file-missing', facts: {} },
} satisfies AdminRoute

export const restoreSettingsRoute = {
  path: '/v1/restore/settings',
  role: 'administrator',
  auditName: 'netq config ts restore replace-settings',
  schema: buildRestoreSchema,
  invalid: { code: 'file-missing', facts: {} },
} satisfies AdminRoute

export const restoreDrillRoute = {
  path: '/v1/restore/drill',
  role: 'administrator',
  auditName: 'netq config ts restore drill',
  schema: buildRestoreSchema,
  invalid: { code: 'file-missing', facts: {} },
} satisfies AdminRoute

export const endDrillRoute = {
  path: '/v1/drill/delete',
  role: 'administrator',
  auditName: 'netq config ts del drill',
} satisfies AdminRoute
