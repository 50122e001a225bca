import {
  endDrillRoute,
  restoreDataRoute,
  restoreDrillRoute,
  restoreSettingsRoute,
} from '../../protocol/cluster/backup-routes.ts'
import type { AdminRoute } from '../../protocol/core/route.ts'
import { BACKUP_COMMAND_TIMEOUT_MS } from '../../protocol/values/backup-directory.ts'
import type { AdminCommandSpecs } from '../core/command.ts'
import { readKeyFile } from '../core/key-files.ts'

/** A confirmed restore sends its request twice, and a pipe can be read only once. */
const keyFileCache = new Map<string, string>()

function readKeyFileOnce(path: string, isConfirmed: boolean): string {
  const text = (isConfirmed && keyFileCache.get(path)) || readKeyFile(path)
  if (isConfirmed) keyFileCache.delete(path)
  else keyFileCache.set(path, text)
  return text
}

const file = { description: 'path, or backup name from `show backups`', completeFrom: 'backups' } as const

/** Declares a restore that may name key files. */
const declareKeyedRestore = (route: AdminRoute, summary: string): AdminCommandSpecs[string] => ({
  summary,
  values: {
    file,
    'identity-file': 'path of a file with the private key, as written by age-keygen',
    'key-file': 'path of a copy of /etc/cts/key/secrets.key from the cluster that made the backup',
  },
  readsFile: true,
  timeoutMs: BACKUP_COMMAND_TIMEOUT_MS,
  route,
  body: ({ file, 'identity-file': identity, 'key-file': key, yes }) => ({
    file,
    ...(identity !== undefined && { privateKey: readKeyFileOnce(String(identity), yes === true) }),
    ...(key !== undefined && { secretsKey: readKeyFileOnce(String(key), yes === true) }),
  }),
})

export const restoreCommands: AdminCommandSpecs = {
  'config ts restore <file> [yes]': {
    summary: 'Replace the stored data with a backup, without stopping the cluster',
    values: { file },
    timeoutMs: BACKUP_COMMAND_TIMEOUT_MS,
    route: restoreDataRoute,
    body: ({ file }) => ({ file }),
  },
  'config ts restore <file> identity <identity-file> [yes]': declareKeyedRestore(
    restoreDataRoute,
    'Replace the stored data with an encrypted backup',
  ),
  'config ts restore <file> secrets-key <key-file> [identity <identity-file>] [yes]': declareKeyedRestore(
    restoreDataRoute,
    "Replace the stored data with another cluster's backup, and decrypt its secrets",
  ),
  'config ts restore <file> replace-settings [secrets-key <key-file>] [identity <identity-file>] [yes]':
    declareKeyedRestore(
      restoreSettingsRoute,
      'Replace the stored data and the settings with a backup. Deleted settings return, and newer ones go',
    ),
  'config ts restore <file> drill [secrets-key <key-file>] [identity <identity-file>] [yes]':
    declareKeyedRestore(
      restoreDrillRoute,
      'Practice a restore on a spare server, which then notifies, polls and probes nothing',
    ),
  'config ts del drill [yes]': {
    summary: 'End a restore drill, and delete its data and settings from this server',
    route: endDrillRoute,
  },
}
