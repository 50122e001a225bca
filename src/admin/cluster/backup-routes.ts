import type { FastifyInstance } from 'fastify'
import type { Logger } from '../../base/platform/log.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { formatBackupListing, toBackupListingJson } from '../../cluster/backup/listing.ts'
import type { BackupMonitor } from '../../cluster/backup/monitor.ts'
import { serveRoute } from '../../http/serve-route.ts'
import {
  backUpRoute,
  endDrillRoute,
  restoreDataRoute,
  restoreDrillRoute,
  restoreSettingsRoute,
  showBackupsRoute,
} from '../../protocol/cluster/backup-routes.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import type { AdminCommandDeps } from '../core/deps.ts'
import { isConfirmed, serveCommand } from '../core/stream-steps.ts'
import { createBackupNow } from './backup.ts'
import { fetchBackupInventory, findListedBackup } from './backup-inventory.ts'
import { endDrill, restoreBackup } from './restore.ts'

export interface BackupRouteDeps extends AdminCommandDeps {
  readonly paths: InstallPaths
  readonly log: Logger
  readonly backups: BackupMonitor
}

const RESTORE_ROUTES = [
  { route: restoreDataRoute, mode: 'data' },
  { route: restoreSettingsRoute, mode: 'settings' },
  { route: restoreDrillRoute, mode: 'drill' },
] as const

/** Registers the commands that make, list and restore backups. */
export function registerBackupRoutes(server: FastifyInstance, deps: BackupRouteDeps): void {
  const { log, paths, backups } = deps
  serveCommand(server, log, backUpRoute, () => async (emit) => {
    const exitStatus = await createBackupNow(paths, backups, emit)
    // `netq check cluster` sees the new backup at once. The monitor's own loop logs errors.
    await backups.poll().catch(() => {})
    return exitStatus
  })
  serveCommand(server, log, endDrillRoute, (request) => (emit) => endDrill(deps, isConfirmed(request), emit))
  for (const { route, mode } of RESTORE_ROUTES)
    serveCommand(server, log, route, async (request) => {
      const { file, privateKey, secretsKey } = request.input
      // This process is root, so console users may only restore listed backups, not arbitrary paths.
      if (request.headers.authorization !== undefined && !(await findListedBackup(backups, file)))
        throw new ApiError(apiErrors.create('not-listed'))
      const restore = {
        file,
        mode,
        yes: isConfirmed(request),
        ...(privateKey !== undefined && { privateKey }),
        ...(secretsKey !== undefined && { secretsKey }),
      }
      return (emit, isConnected) => restoreBackup(deps, restore, emit, isConnected)
    })
  serveRoute(server, showBackupsRoute, async (request, reply) => {
    const restored = (await deps.controller.report()).redis?.restored
    const view = { ...(await fetchBackupInventory(backups)), restored }
    return request.body?.json
      ? toBackupListingJson(view)
      : reply.type('text/plain').send(formatBackupListing(view, Date.now()))
  })
}
