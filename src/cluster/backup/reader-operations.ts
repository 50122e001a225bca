/** What the process cts-backup-reader does for a `BackupReader`. Each of these calls may block for ever. */
import { closeSync, readSync, statfsSync } from 'node:fs'
import { openUntrustedFile } from '../../base/platform/files.ts'
import { errorMessage } from '../../base/platform/log.ts'
import { listUnencryptedChains, readNewestManifests } from '../../store/history-backup-layout.ts'
import { listBackupsInDirectory } from './files.ts'
import type { findHistoryBackups } from './history-search.ts'

/** Bounds the pauses of the caller's event loop. */
const CHUNK_BYTES = 256 * 1024
/** Such a directory has no backups for this user, but its file system works. */
const NO_BACKUPS_CODES: readonly unknown[] = ['ENOENT', 'ENOTDIR', 'EACCES']

const operations = {
  /** Unlike a listing, this is never answered from the cache of a network file system. */
  probe(directory: string): void {
    try {
      statfsSync(directory)
    } catch (error) {
      if (!NO_BACKUPS_CODES.includes((error as NodeJS.ErrnoException).code)) throw error
    }
  },
  listBackups: listBackupsInDirectory,
  describeHistory: (root: string) => ({
    manifests: readNewestManifests(root),
    unencryptedHistory: listUnencryptedChains(root).map(({ directory }) => directory),
  }),
  /** Only a restore needs the schemas, which would double the cost of the listing of every minute. */
  findHistoryBackups: async (...args: Parameters<typeof findHistoryBackups>) =>
    (await import('./history-search.ts')).findHistoryBackups(...args),
  open: openUntrustedFile,
  /** Returns the next chunk in Base64, or '' at the end of the file. */
  read(fd: number): string {
    const chunk = Buffer.allocUnsafe(CHUNK_BYTES)
    return chunk.toString('base64', 0, readSync(fd, chunk))
  },
  close: (fd: number): void => closeSync(fd),
}

export type ReaderOperations = typeof operations

export interface ReaderRequest {
  readonly name: keyof ReaderOperations
  readonly args: readonly unknown[]
}

export interface ReaderResponse {
  readonly value?: unknown
  readonly error?: Pick<NodeJS.ErrnoException, 'message' | 'code' | 'syscall'>
}

export async function runReaderOperation({ name, args }: ReaderRequest): Promise<ReaderResponse> {
  try {
    return { value: await Reflect.apply(operations[name], undefined, args) }
  } catch (error) {
    const { code, syscall } = error as NodeJS.ErrnoException
    return { error: { message: errorMessage(error), code, syscall } }
  }
}
