import {
  closeSync,
  constants,
  fchmodSync,
  fchownSync,
  fstatSync,
  fsyncSync,
  lstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { attempt } from '../attempt.ts'

const { O_CREAT, O_DIRECTORY, O_EXCL, O_NOFOLLOW, O_NONBLOCK, O_RDONLY, O_WRONLY } = constants

export interface FileOwner {
  readonly uid: number
  readonly gid: number
}

/**
 * Replaces a file atomically and durably (write a temp file, fsync, rename, fsync the directory), so a power
 * loss leaves either the old or the new content. `mode` ignores the umask. When root replaces a file, the
 * owner is preserved unless `owner` is given. Safe in other users' directories: the temp name is random and
 * opened exclusively. On a file system error, the old file is unchanged and the temp file is removed. Temp
 * files of a killed writer are removed by a later call.
 */
export function replaceFile(path: string, text: string | Uint8Array, mode = 0o644, owner?: FileOwner): void {
  writeAndRename(path, text, mode, owner, fsyncSync)
  syncDirectory(dirname(path))
}

/** Like replaceFile, but does not wait for the disk. For a file that means nothing after a reboot. */
export function replaceStatusFile(path: string, text: string): void {
  writeAndRename(path, text, 0o644, undefined, () => {})
}

function writeAndRename(
  path: string,
  text: string | Uint8Array,
  mode: number,
  owner: FileOwner | undefined,
  sync: (fd: number) => void,
): void {
  mkdirSync(dirname(path), { recursive: true })
  // The random name keeps concurrent writers apart. The global `crypto` loads lazily, whereas importing
  // node:crypto costs a tenth of the run time of every CLI command.
  const tempPath = `${path}.${Buffer.from(crypto.getRandomValues(new Uint8Array(8))).toString('hex')}.new`
  const isRoot = process.getuid?.() === 0
  const existing = lstatSync(path, { throwIfNoEntry: false })
  if (existing?.isDirectory()) throw new NotAFileError(path)
  const newOwner = isRoot ? (owner ?? existing) : undefined
  const fd = openSync(tempPath, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW, 0o600)
  try {
    useAndClose(fd, () => {
      // writeSync could write only part of the data on a full disk without throwing.
      writeFileSync(fd, text)
      if (newOwner) fchownSync(fd, newOwner.uid, newOwner.gid)
      fchmodSync(fd, mode)
      sync(fd)
    })
    renameSync(tempPath, path)
  } catch (error) {
    rmSync(tempPath, { force: true })
    throw error
  }
  removeStaleTempFiles(path)
}

/** No live writer holds a temp file this long. */
const STALE_TEMP_FILE_MS = 600_000

/** Removes temp files left by a killed writer, because they may contain secrets. */
function removeStaleTempFiles(path: string): void {
  const fileName = basename(path)
  for (const name of listDirectory(dirname(path))) {
    if (!name.startsWith(fileName) || !/^\.[0-9a-f]{16}\.new$/.test(name.slice(fileName.length))) continue
    const tempPath = join(dirname(path), name)
    try {
      if (Date.now() - lstatSync(tempPath).mtimeMs > STALE_TEMP_FILE_MS) unlinkSync(tempPath)
    } catch {
      // Already renamed by its writer, or owned by another user. The target file is written either way.
    }
  }
}

/** Returns an empty list if the directory cannot be read. */
export function listDirectory(directory: string): string[] {
  return attempt(() => readdirSync(directory), [])
}

/** Durably renames a complete temp file. If it cannot be synced or renamed, both paths are unchanged. */
export function commitTempFile(tempPath: string, path: string): void {
  useAndClose(openSync(tempPath, 'r'), fsyncSync)
  renameSync(tempPath, path)
  syncDirectory(dirname(path))
}

/** Persists directory entries. Without it, a power loss can undo a rename. */
export function syncDirectory(directory: string): void {
  useAndClose(openSync(directory, 'r'), fsyncSync)
}

/** Passes a file descriptor to `use` and then closes it, even if `use` throws. */
export function useAndClose<T>(fd: number, use: (fd: number) => T): T {
  try {
    return use(fd)
  } finally {
    closeSync(fd)
  }
}

/** ENOTDIR: e.g. `/sys/class/net/bonding_masters/...`. ESRCH: a /proc file of an exited process. */
const NOT_FOUND_CODES: readonly unknown[] = ['ENOENT', 'ENOTDIR', 'ESRCH']

/** A file has invalid content or the wrong type. */
export class DamagedFileError extends Error {}

class NotAFileError extends DamagedFileError {
  constructor(path: string) {
    super(`${path} is not a regular file. It was left unchanged: move it elsewhere, or restore the file`)
  }
}

/** Returns undefined if the file does not exist. Throws on other errors. */
export function readFileIfExists(path: string): string | undefined {
  return readBytesIfExists(path)?.toString('utf8')
}

/** Like readFileIfExists, but does not decode the content. */
export function readBytesIfExists(path: string): Buffer | undefined {
  try {
    // Without O_NONBLOCK, a FIFO at this path would block forever.
    return useAndClose(openSync(path, O_RDONLY | O_NONBLOCK), (fd) => {
      if (!fstatSync(fd).isFile()) throw new NotAFileError(path)
      return readFileSync(fd)
    })
  } catch (error) {
    if (NOT_FOUND_CODES.includes((error as NodeJS.ErrnoException).code)) return undefined
    throw error
  }
}

/** Like readFileIfExists, but treats a non-regular file as missing. For files that get regenerated. */
export function readIfRegularFile(path: string): string | undefined {
  try {
    return readFileIfExists(path)
  } catch (error) {
    if (error instanceof NotAFileError) return undefined
    throw error
  }
}

/** Moves away a directory that is in the place of a file, keeping its contents. */
export function quarantineIfDirectory(path: string, warn: (message: string) => void): void {
  if (!lstatSync(path, { throwIfNoEntry: false })?.isDirectory()) return
  warn(`${path} was a directory; recreating the file. The directory was moved to ${quarantineFile(path)}`)
}

/** Writes the copy used to repair a corrupt file. On failure, removes it so that it is never outdated. */
export function writeRecoveryCopy(path: string, text: string): void {
  try {
    quarantineIfDirectory(path, () => {})
    replaceFile(path, text, 0o600)
  } catch {
    rmSync(path, { force: true })
  }
}

/** Renames a corrupt file to `<path>.damaged-<time>` and returns the new path. */
export function quarantineFile(path: string): string {
  const quarantinePath = `${path}.damaged-${new Date().toISOString().replace(/[-:.]/g, '')}`
  renameSync(path, quarantinePath)
  syncDirectory(dirname(path))
  return quarantinePath
}

/**
 * Opens a regular file in another user's directory for reading. Rejects symlinks and FIFOs, which that user
 * could plant to abuse root's privileges.
 * @param isDirectoryUntrusted the other user also controls the parent, so the directory must not be a symlink
 * @returns a file descriptor, which the caller must close
 */
export function openUntrustedFile(path: string, isDirectoryUntrusted = false): number {
  const directoryFd = openSync(dirname(path), O_DIRECTORY | (isDirectoryUntrusted ? O_NOFOLLOW : 0))
  return useAndClose(directoryFd, () => {
    const fd = openSync(`/proc/self/fd/${directoryFd}/${basename(path)}`, O_RDONLY | O_NOFOLLOW | O_NONBLOCK)
    if (fstatSync(fd).isFile()) return fd
    closeSync(fd)
    throw new NotAFileError(path)
  })
}
