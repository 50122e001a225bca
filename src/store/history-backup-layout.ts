/**
 * The on-disk layout of history backups, shared by cts-backup, which writes them, and cts-auth, which finds
 * them for a restore. docs/development/storage-formats.md describes it.
 */
import { createHash } from 'node:crypto'
import { closeSync, createReadStream, fstatSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { attempt } from '../base/attempt.ts'
import { listDirectory, openUntrustedFile } from '../base/platform/files.ts'

const MAX_MANIFEST_BYTES = 4 * 2 ** 20
const CHAIN_NAME = /^([0-9a-f]{16})_([0-9a-f]{16})_(\d+)$/
const MANIFEST_NAME = /^\d{6}\.json$/
/** A file with history in clear text, complete or not. */
const PLAIN_FILE_NAME = /^\d{6}\.(base|delta|tail)(?!\.age)/

/** A directory with one full backup of a history database and the increments since. */
export interface HistoryBackupChain {
  readonly directory: string
  /** The digest of the store that the history belongs to (`computeStoreIdDigest`). */
  readonly store: string
  readonly databaseId: string
  readonly startedMs: number
}

/** A manifest as it is on the disk. history-manifest.ts parses it. */
export interface StoredManifest {
  readonly chain: HistoryBackupChain
  readonly path: string
  readonly text: string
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

export function readStoredManifest(chain: HistoryBackupChain, name: string): StoredManifest {
  const path = join(chain.directory, name)
  const text = withFile(path, (file) =>
    fstatSync(file).size > MAX_MANIFEST_BYTES ? '' : readFileSync(file, 'utf8'),
  )
  return { chain, path, text }
}

/** Reads the newest manifest of each chain below `root`, if it can be read. The newest chain is first. */
export const readNewestManifests = (root: string): StoredManifest[] =>
  listBackupChains(root).flatMap((chain) => {
    const readNewest = () =>
      listBackupManifests(chain)
        .slice(0, 1)
        .map((name) => readStoredManifest(chain, name))
    return attempt(readNewest, [])
  })

export const readFileSize = (path: string): number => withFile(path, (file) => fstatSync(file).size)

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
