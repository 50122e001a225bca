/**
 * The on-disk layout of history backups, shared by cts-backup, which writes them, and cts-auth, which finds
 * them for a restore. docs/development/storage-formats.md describes it.
 */
import { createHash } from 'node:crypto'
import { closeSync, createReadStream, fstatSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { z } from 'zod'
import { listDirectory, openUntrustedFile } from '../base/platform/files.ts'
import { requireSupportedVersion } from '../base/platform/storage-format.ts'
import { parseJsonWithSchema } from '../protocol/values/schemas.ts'

const MAX_MANIFEST_BYTES = 4 * 2 ** 20
const CHAIN_NAME = /^([0-9a-f]{16})_([0-9a-f]{16})_(\d+)$/
const MANIFEST_NAME = /^\d{6}\.json$/
/** A file with history in clear text, complete or not. */
const PLAIN_FILE_NAME = /^\d{6}\.(base|delta|tail)(?!\.age)/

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

/** A directory with one full backup of a history database and the increments since. */
export interface HistoryBackupChain {
  readonly directory: string
  /** The digest of the store that the history belongs to (`computeStoreIdDigest`). */
  readonly store: string
  readonly databaseId: string
  readonly startedMs: number
}

export interface HistoryBackup extends HistoryBackupChain {
  readonly manifest: HistoryManifest
}

export const formatBackupChainName = (chain: Omit<HistoryBackupChain, 'directory'>): string =>
  `${chain.store}_${chain.databaseId}_${chain.startedMs}`

/** Lists the chains below `root`, newest first. */
export function listBackupChains(root: string): HistoryBackupChain[] {
  return listDirectory(root)
    .flatMap((name) => {
      const [, store, databaseId = '', started] = CHAIN_NAME.exec(name) ?? []
      if (store === undefined) return []
      return { directory: join(root, name), store, databaseId, startedMs: Number(started) }
    })
    .sort((a, b) => b.startedMs - a.startedMs)
}

/** Lists the file names of a chain's manifests, newest first. A chain without one was never completed. */
export const listBackupManifests = ({ directory }: HistoryBackupChain): string[] =>
  listDirectory(directory)
    .filter((name) => MANIFEST_NAME.test(name))
    .sort()
    .reverse()

export const listPlainFiles = ({ directory }: HistoryBackupChain): string[] =>
  listDirectory(directory).filter((name) => PLAIN_FILE_NAME.test(name))

/** Lists the chains that have any file in clear text, whatever their manifests say. */
export const listUnencryptedChains = (root: string): HistoryBackupChain[] =>
  listBackupChains(root).filter((chain) => listPlainFiles(chain).length > 0)

/** Throws if the manifest is invalid, or NewerFormatError if a later release wrote it. */
function readManifest({ directory }: HistoryBackupChain, name: string): HistoryManifest {
  const path = join(directory, name)
  const text = withFile(path, (file) =>
    fstatSync(file).size > MAX_MANIFEST_BYTES ? '' : readFileSync(file, 'utf8'),
  )
  const invalid = `${path} is not a valid manifest`
  const { formatVersion } = parseJsonWithSchema(z.object({ formatVersion: z.int() }), text, invalid)
  requireSupportedVersion('history-backup', path, formatVersion)
  const manifest = parseJsonWithSchema(manifestSchema, text, invalid)
  requireSupportedVersion('history', path, manifest.historyVersion)
  return manifest
}

/** Reads a manifest, and throws unless each of its files exists and has the recorded size. */
export function readCompleteBackup(chain: HistoryBackupChain, manifestName: string): HistoryBackup {
  const manifest = readManifest(chain, manifestName)
  for (const { name, bytes } of manifest.files) {
    const path = join(chain.directory, name)
    const { size } = withFile(path, (file) => fstatSync(file))
    if (size !== bytes) throw new Error(`${path} has ${size} bytes instead of ${bytes}`)
  }
  return { ...chain, manifest }
}

/** Returns the newest backup below `root` by its manifest alone, for status output. */
export function findNewestHistoryBackup(root: string): HistoryBackup | undefined {
  for (const chain of listBackupChains(root)) {
    try {
      const [name] = listBackupManifests(chain)
      if (name !== undefined) return { ...chain, manifest: readManifest(chain, name) }
    } catch {
      // An unreadable manifest is not a backup; the age of the previous one then raises the alarm.
    }
  }
  return undefined
}

export const sumFileSizes = (files: readonly HistoryBackupFile[]): number =>
  files.reduce((sum, { bytes }) => sum + bytes, 0)

export async function hashFile(path: string): Promise<string> {
  const hash = createHash('sha256')
  for await (const chunk of createReadStream(path, { highWaterMark: 2 ** 20 })) hash.update(chunk)
  return hash.digest('hex')
}

/**
 * The name under which cts-auth hands one backup file to netq-history, in the directory of the history
 * database. `job` is `<restore id>_<number of the backup>`; part 0 is the base.
 */
export const formatStagedBackupName = (job: string, part: number): string =>
  `restore_${job}.${String(part).padStart(6, '0')}`

/** Lists staged files in the order in which they are applied. */
export function listStagedBackupFiles(directory: string): { path: string; job: string; restoreId: string }[] {
  return listDirectory(directory)
    .sort()
    .flatMap((name) => {
      const [, job, restoreId = ''] = /^restore_((.+)_\d+)\.\d{6}$/.exec(name) ?? []
      return job === undefined ? [] : { path: join(directory, name), job, restoreId }
    })
}

/** Checks whether netq-history still has staged files to import, for one restore or for any. */
export const isHistoryImportPending = (directory: string, restoreId = ''): boolean =>
  listDirectory(directory).some((name) => name.startsWith(`restore_${restoreId}`))

/** cts-auth reads as root from a directory that the service user owns, so links are not followed. */
function withFile<T>(path: string, read: (file: number) => T): T {
  let file: number
  try {
    file = openUntrustedFile(path, true)
  } catch (cause) {
    const code = (cause as NodeJS.ErrnoException).code ?? 'not a file'
    throw new Error(`${path} cannot be opened (${code})`, { cause })
  }
  try {
    return read(file)
  } finally {
    closeSync(file)
  }
}
