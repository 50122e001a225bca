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

const { O_CREAT, O_DIRECTORY, O_EXCL, O_NOFOLLOW, O_NONBLOCK, O_RDONLY, O_WRONLY } = constants

/** A user and a group, by number. */
export interface FileOwner {
  readonly uid: number
  readonly gid: number
}

/**
 * Replaces a file whole: the new text is on the disk under another name before it takes the old one's place,
 * and the folder is synced after, so that a power loss leaves either the old text or the new one. The mode is
 * the one that is given, whatever the umask. What root replaces keeps its owner, unless another is given.
 * Root does so in folders of others, too: nobody can know the other name before, and what has it is not
 * opened. Throws what the file system throws (ENOSPC, EACCES ...); the old file is then as it was, and
 * nothing is left beside it. What a killed writer has left goes with a later call.
 */
export function replaceFile(path: string, text: string | Uint8Array, mode = 0o644, owner?: FileOwner): void {
  mkdirSync(dirname(path), { recursive: true })
  // Two processes may write the same file: each has its own name, or one would rename the other's half.
  // By the global, which is loaded when it is used: node:crypto was a tenth of the time of every command.
  const tempPath = `${path}.${Buffer.from(crypto.getRandomValues(new Uint8Array(8))).toString('hex')}.new`
  const isRoot = process.getuid?.() === 0
  const existing = lstatSync(path, { throwIfNoEntry: false })
  if (existing?.isDirectory()) throw new NotAFileError(path)
  const newOwner = isRoot ? (owner ?? existing) : undefined
  const fd = openSync(tempPath, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW, 0o600)
  try {
    try {
      // Not writeSync, which may write a part and say how much: on a full disk that part took the place of a
      // whole file.
      writeFileSync(fd, text)
      if (newOwner) fchownSync(fd, newOwner.uid, newOwner.gid)
      fchmodSync(fd, mode)
      fsyncSync(fd)
    } finally {
      closeSync(fd)
    }
    renameSync(tempPath, path)
  } catch (error) {
    rmSync(tempPath, { force: true })
    throw error
  }
  syncDirectory(dirname(path))
  removeStaleTempFiles(path)
}

/** Nobody writes a file for so long, in milliseconds. */
const STALE_TEMP_FILE_MS = 600_000

/** What a process left that was killed while it replaced this file: it may be a copy of secrets. */
function removeStaleTempFiles(path: string): void {
  const fileName = basename(path)
  for (const name of listDirectory(dirname(path))) {
    if (!name.startsWith(fileName) || !/^\.[0-9a-f]{16}\.new$/.test(name.slice(fileName.length))) continue
    const tempPath = join(dirname(path), name)
    try {
      if (Date.now() - lstatSync(tempPath).mtimeMs > STALE_TEMP_FILE_MS) unlinkSync(tempPath)
    } catch {
      // Its writer has renamed it meanwhile, or it is not this user's to remove: the file itself is written.
    }
  }
}

/** What is in a folder, by name; nothing where it cannot be read. */
export function listDirectory(directory: string): string[] {
  try {
    return readdirSync(directory)
  } catch {
    return []
  }
}

/**
 * Gives a file that is complete its name, for good: its bytes are on the disk before, and the folder's after.
 * Throws what the file system throws; what had the name has it still, and `fresh` is where it was.
 */
export function publishFile(tempPath: string, path: string): void {
  fsyncPath(tempPath)
  renameSync(tempPath, path)
  syncDirectory(dirname(path))
}

/** Has the disk know the names in a folder: without it, a power loss undoes a rename. */
export function syncDirectory(directory: string): void {
  fsyncPath(directory)
}

function fsyncPath(path: string): void {
  const fd = openSync(path, 'r')
  try {
    fsyncSync(fd)
  } finally {
    closeSync(fd)
  }
}

/**
 * No file; a path through what is no folder (`/sys/class/net/bonding_masters/...`); a process that has ended
 * meanwhile.
 */
const NOT_FOUND_CODES: readonly unknown[] = ['ENOENT', 'ENOTDIR', 'ESRCH']

/** What is in the place of a file is not what belongs there. */
export class DamagedFileError extends Error {}

/** Not even a file. */
class NotAFileError extends DamagedFileError {
  constructor(path: string) {
    super(`${path} is not a regular file. It was left unchanged: move it away, or restore the file`)
  }
}

/** The text of a file, or undefined where there is none. Other errors are thrown. */
export function readFileIfExists(path: string): string | undefined {
  let fd: number
  try {
    // A pipe that somebody put there would hold up whoever opens it, for ever.
    fd = openSync(path, O_RDONLY | O_NONBLOCK)
  } catch (error) {
    return ignoreNotFound(error)
  }
  try {
    if (!fstatSync(fd).isFile()) throw new NotAFileError(path)
    return readFileSync(fd, 'utf8')
  } catch (error) {
    return ignoreNotFound(error)
  } finally {
    closeSync(fd)
  }
}

function ignoreNotFound(error: unknown): undefined {
  if (!NOT_FOUND_CODES.includes((error as NodeJS.ErrnoException).code)) throw error
}

/** The same of a file that is rewritten where it is damaged: nothing, too, where it is no file. */
export function readIfRegularFile(path: string): string | undefined {
  try {
    return readFileIfExists(path)
  } catch (error) {
    if (error instanceof NotAFileError) return undefined
    throw error
  }
}

/** Makes room for a file where a folder is: it gets another name, and stays whole. */
export function quarantineIfDirectory(path: string, warn: (message: string) => void): void {
  if (!lstatSync(path, { throwIfNoEntry: false })?.isDirectory()) return
  warn(`${path} was a directory; recreating the file. The directory was moved to ${quarantineFile(path)}`)
}

/**
 * Writes the copy from which a file is mended. Where that is not possible there is none rather than an old
 * one, and all goes on without.
 */
export function writeRecoveryCopy(path: string, text: string): void {
  try {
    quarantineIfDirectory(path, () => {})
    replaceFile(path, text, 0o600)
  } catch {
    rmSync(path, { force: true })
  }
}

/** Gives what is damaged another name beside its own. @returns that name */
export function quarantineFile(path: string): string {
  const quarantinePath = `${path}.damaged-${new Date().toISOString().replace(/[-:.]/g, '')}`
  renameSync(path, quarantinePath)
  syncDirectory(dirname(path))
  return quarantinePath
}

/**
 * Opens a file in a folder of another user's for reading: no link and no pipe that this one put in the way of
 * root, whose reading may be to that one's advantage. Throws what the file system throws, or a sentence.
 * @param isDirectoryUntrusted the folder itself is in one of that user's
 * @returns the descriptor of the file, which is the caller's to close
 */
export function openUntrustedFile(path: string, isDirectoryUntrusted = false): number {
  const directoryFd = openSync(dirname(path), O_DIRECTORY | (isDirectoryUntrusted ? O_NOFOLLOW : 0))
  try {
    const fd = openSync(`/proc/self/fd/${directoryFd}/${basename(path)}`, O_RDONLY | O_NOFOLLOW | O_NONBLOCK)
    if (fstatSync(fd).isFile()) return fd
    closeSync(fd)
    throw new NotAFileError(path)
  } finally {
    closeSync(directoryFd)
  }
}
