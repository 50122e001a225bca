import { formatAge } from '../../base/text/format/duration.ts'
import { pluralize } from '../../base/text/format/plurals-and-periods.ts'
import { formatTable } from '../../base/text/format/table.ts'
import { formatSiUnits } from '../../base/text/format/units.ts'
import { formatIsoSeconds } from '../../base/text/parse/time.ts'
import { type HistoryBackup, sumFileSizes } from '../../store/history-manifest.ts'
import type { BackupFile } from './files.ts'

export interface BackupListing {
  /** Newest first, like `safetyCopies`. */
  readonly backups: readonly BackupFile[]
  readonly safetyCopies: readonly BackupFile[]
  readonly history: HistoryBackup | undefined
  /** The directories of the history backups that have a file in clear text. */
  readonly unencryptedHistory: readonly string[]
  /** The last restored backup, with the time of the restore in Unix milliseconds. */
  readonly restored: { readonly name: string; readonly time: number } | undefined
}

/** Formats the output of `netq config ts show backups`. */
export function formatBackupListing(listing: BackupListing, now: number): string {
  const { backups, safetyCopies, history, restored } = listing
  const toRow = (kind: string) => (file: BackupFile) => [
    file.path,
    `${formatAge(now - file.time)} ago`,
    file.role,
    formatSiUnits(file.bytes, 'B'),
    kind,
  ]
  const rows = [...backups.map(toRow('backup')), ...safetyCopies.map(toRow('before a restore'))]
  const table = formatTable(['File', 'Made', 'On The', 'Size', 'Why'], rows)
  const emptyText = 'There are no backups on this server. To create one, run: netq config ts backup\n'
  const restoredText = restored ? `\nRestored ${formatAge(now - restored.time)} ago: ${restored.name}\n` : ''
  const details = formatEncryption(listing) + formatHistoryBackup(history, now)
  return (rows.length > 0 ? table + details : emptyText) + restoredText
}

function formatEncryption({ backups, safetyCopies, history, unencryptedHistory }: BackupListing): string {
  const files = [...backups, ...safetyCopies]
  const count = files.filter(({ isEncrypted }) => isEncrypted).length
  if (count === 0 && !history?.manifest.recipients) return ''
  const summary = `\nEncrypted: ${count} of ${pluralize(files.length, 'file')}`
  if (unencryptedHistory.length === 0) return `${summary}${history ? ', and the history' : ''}.\n`
  return `${summary}. Not encrypted: the history in ${unencryptedHistory.join(', ')}\n`
}

function formatHistoryBackup(history: HistoryBackup | undefined, now: number): string {
  if (!history) return '\nHistory: not backed up\n'
  const { createdMs, beginMs, untilMs, files } = history.manifest
  const range = `${formatIsoSeconds(beginMs)} to ${formatIsoSeconds(untilMs)}`
  return `\nHistory: ${range}, ${formatSiUnits(sumFileSizes(files), 'B')}, backed up ${formatAge(now - createdMs)} ago in ${history.directory}\n`
}

/** Times are Unix seconds. */
export function toBackupListingJson(listing: BackupListing): object {
  const { backups, safetyCopies, history, unencryptedHistory, restored } = listing
  const toRow = (kind: string) => (file: BackupFile) => ({
    file: file.path,
    made: file.time / 1000,
    role: file.role,
    bytes: file.bytes,
    why: kind,
    encrypted: file.isEncrypted,
  })
  return {
    backups: [...backups.map(toRow('backup')), ...safetyCopies.map(toRow('before a restore'))],
    history: history
      ? {
          directory: history.directory,
          made: history.manifest.createdMs / 1000,
          from: history.manifest.beginMs / 1000,
          until: history.manifest.untilMs / 1000,
          bytes: sumFileSizes(history.manifest.files),
          encrypted: !unencryptedHistory.includes(history.directory),
        }
      : null,
    restored: restored ? { name: restored.name, time: restored.time / 1000 } : null,
  }
}
