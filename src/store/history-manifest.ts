/** The manifest of a history backup. history-backup-layout.ts finds and reads it. */
import { join } from 'node:path'
import { z } from 'zod'
import { requireSupportedVersion } from '../base/platform/storage-format.ts'
import { parseJsonWithSchema } from '../protocol/values/schemas.ts'
import {
  type HistoryBackupChain,
  readFileSize,
  readStoredManifest,
  type StoredManifest,
} from './history-backup-layout.ts'

const backupFileSchema = z.object({
  name: z.string().regex(/^\d{6}\.(base|delta|tail)(\.age)?$/),
  /** Of the file as stored, so that an encrypted copy can be checked without the key. */
  bytes: z.int().nonnegative(),
  sha256: z.string().regex(/^[0-9a-f]{64}$/),
})

const manifestSchema = z.object({
  formatVersion: z.int(),
  /** The format version of the history database. */
  historyVersion: z.int(),
  /** When the backup was made, and the time range that it covers; ms since the epoch. */
  createdMs: z.int(),
  beginMs: z.int(),
  untilMs: z.int(),
  /** The last journal row that is included. */
  position: z.object({ seq: z.int(), nonce: z.int() }),
  /** The files to apply, in order: the base, the deltas, and at most one tail. */
  files: z.array(backupFileSchema).min(1),
  /** The public keys to which all the files are encrypted. Absent if they are not encrypted. */
  recipients: z.array(z.string()).min(1).optional(),
})

export type HistoryBackupFile = z.infer<typeof backupFileSchema>
export type HistoryManifest = z.infer<typeof manifestSchema>

export interface HistoryBackup extends HistoryBackupChain {
  readonly manifest: HistoryManifest
}

/** Throws if the manifest is invalid, or NewerFormatError if a later release wrote it. */
function parseManifest({ path, text }: StoredManifest): HistoryManifest {
  const invalid = `${path} is not a valid manifest`
  const { formatVersion } = parseJsonWithSchema(z.object({ formatVersion: z.int() }), text, invalid)
  requireSupportedVersion('history-backup', path, formatVersion)
  const manifest = parseJsonWithSchema(manifestSchema, text, invalid)
  requireSupportedVersion('history', path, manifest.historyVersion)
  return manifest
}

/** Reads a manifest, and throws unless each of its files exists and has the recorded size. */
export function readCompleteBackup(chain: HistoryBackupChain, manifestName: string): HistoryBackup {
  const manifest = parseManifest(readStoredManifest(chain, manifestName))
  for (const { name, bytes } of manifest.files) {
    const path = join(chain.directory, name)
    const size = readFileSize(path)
    if (size !== bytes) throw new Error(`${path} has ${size} bytes instead of ${bytes}`)
  }
  return { ...chain, manifest }
}

/** Returns the newest backup by its manifest alone, for status output. See `readNewestManifests`. */
export function findNewestHistoryBackup(newestFirst: readonly StoredManifest[]): HistoryBackup | undefined {
  for (const stored of newestFirst) {
    try {
      return { ...stored.chain, manifest: parseManifest(stored) }
    } catch {
      // An invalid manifest is not a backup; the age of the previous one then raises the alarm.
    }
  }
  return undefined
}

export const sumFileSizes = (files: readonly HistoryBackupFile[]): number =>
  files.reduce((sum, { bytes }) => sum + bytes, 0)
