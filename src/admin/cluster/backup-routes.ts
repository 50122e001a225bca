import type { FastifyInstance } from 'fastify'
import type { Logger } from '../../base/platform/log.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { isListedBackup, listBackups, listPreRestoreCopies } from '../../cluster/backup/files.ts'
import { formatBackupListing, toBackupListingJson } from '../../cluster/backup/listing.ts'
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
import { findNewestHistoryBackup, listUnencryptedChains } from '../../store/history-backup-layout.ts'
import type { AdminCommandDeps } from '../core/deps.ts'
import { isConfirmed, serveCommand } from '../core/stream-steps.ts'
import { createBackupNow } from './backup.ts'
import { endDrill, restoreBackup } from './restore.ts'

export interface BackupRouteDeps extends AdminCommandDeps {
  readonly paths: InstallPaths
  readonly log: Logger
  /** Rereads the backup directories, so that `netq check cluster` sees a new backup at once. */
  refreshBackupStatus(): Promise<unknown>
}

const RESTORE_ROUTES = [
  { route: restoreDataRoute, mode: 'data' },
  { route: restoreSettingsRoute, mode: 'settings' },
  { route: restoreDrillRoute, mode: 'drill' },
] as const

/** Registers the commands that make, list and restore backups. */
export function registerBackupRoutes(server: FastifyInstance, deps: BackupRouteDeps): void {
  const { log, paths } = deps
  serveCommand(
    server,
    log,
    backUpRoute,
    () => (emit) => createBackupNow(paths, emit).finally(() => deps.refreshBackupStatus()),
  )
  serveCommand(server, log, endDrillRoute, (request) => (emit) => endDrill(deps, isConfirmed(request), emit))
  for (const { route, mode } of RESTORE_ROUTES)
    serveCommand(server, log, route, (request) => {
      const { file, privateKey, secretsKey } = request.input
      // This process is root, so console users may only restore listed backups, not arbitrary paths.
      if (request.headers.authorization !== undefined && !isListedBackup(paths, file))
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
    const history = findNewestHistoryBackup(paths.historyBackups)
    const view = {
      backups: listBackups(paths),
      safetyCopies: listPreRestoreCopies(paths),
      history,
      unencryptedHistory: listUnencryptedChains(paths.historyBackups).map(({ directory }) => directory),
      restored,
    }
    return request.body?.json
      ? toBackupListingJson(view)
      : reply.type('text/plain').send(formatBackupListing(view, Date.now()))
  })
}
