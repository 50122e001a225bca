/** Writes the files of a chain, so that each one appears complete or not at all. */
import { chmodSync, closeSync, createReadStream, openSync, rmSync, statSync } from 'node:fs'
import { basename, join } from 'node:path'
import type { Readable } from 'node:stream'
import { ENCRYPTED_SUFFIX, encryptToFile } from '../../base/platform/age.ts'
import { commitTempFile, replaceFile } from '../../base/platform/files.ts'
import { type HistoryBackupChain, hashFile, listBackupManifests } from '../../store/history-backup-layout.ts'
import type { HistoryBackup, HistoryBackupFile, HistoryManifest } from '../../store/history-manifest.ts'

/** Unencrypted chains keep version 1, so that earlier releases can restore them. */
const PLAIN_FORMAT_VERSION = 1
const ENCRYPTED_FORMAT_VERSION = 2

/**
 * A backup file that SQLite is about to write. SQLite cannot write to a stream, so a file that will be
 * encrypted loses its name while it is still empty. No copy of the directory can then include the clear text,
 * and the kernel frees it however the process ends.
 */
export class DraftFile {
  /** Where SQLite opens the file. */
  readonly path: string
  private readonly target: string
  private readonly recipients: readonly string[]
  private readonly fd: number

  constructor(target: string, recipients: readonly string[]) {
    this.target = target
    this.recipients = recipients
    this.path = `${target}.new`
    rmSync(this.path, { force: true })
    this.fd = openSync(this.path, 'wx+', 0o640)
  }

  /** Must be called once SQLite has opened the file, and before it writes. */
  markOpened(): void {
    if (this.recipients.length > 0) rmSync(this.path)
  }

  async publish(): Promise<HistoryBackupFile> {
    if (this.recipients.length === 0) return commitFile(this.path, this.target)
    // A stream closes its descriptor, so it gets one of its own.
    const input = createReadStream(this.path, { fd: openSync(`/proc/self/fd/${this.fd}`, 'r') })
    return publishEncrypted(input, this.target, this.recipients)
  }

  [Symbol.dispose](): void {
    closeSync(this.fd)
    rmSync(this.path, { force: true })
  }
}

/** Writes `input` to `<plainPath>.age`. */
export async function publishEncrypted(
  input: Readable,
  plainPath: string,
  recipients: readonly string[],
): Promise<HistoryBackupFile> {
  const path = plainPath + ENCRYPTED_SUFFIX
  const tempPath = `${path}.new`
  rmSync(tempPath, { force: true })
  try {
    await encryptToFile(input, tempPath, recipients)
    return await commitFile(tempPath, path)
  } finally {
    rmSync(tempPath, { force: true })
  }
}

async function commitFile(tempPath: string, path: string): Promise<HistoryBackupFile> {
  chmodSync(tempPath, 0o640)
  commitTempFile(tempPath, path)
  return { name: basename(path), bytes: statSync(path).size, sha256: await hashFile(path) }
}

/** Returns the number of a chain's next run, as in its file names. */
export function formatNextRun(chain: HistoryBackupChain): string {
  const [newest] = listBackupManifests(chain)
  return String(newest === undefined ? 0 : Number.parseInt(newest, 10) + 1).padStart(6, '0')
}

/** Writes the manifest that makes the files of a run part of the backup. */
export function commitManifest(
  chain: HistoryBackupChain,
  content: Omit<HistoryManifest, 'formatVersion' | 'recipients'>,
  recipients: readonly string[],
): HistoryBackup {
  const manifest: HistoryManifest =
    recipients.length === 0
      ? { formatVersion: PLAIN_FORMAT_VERSION, ...content }
      : { formatVersion: ENCRYPTED_FORMAT_VERSION, ...content, recipients: [...recipients] }
  replaceFile(join(chain.directory, `${formatNextRun(chain)}.json`), `${JSON.stringify(manifest)}\n`, 0o640)
  return { ...chain, manifest }
}

export const removeChain = ({ directory }: HistoryBackupChain): void =>
  rmSync(directory, { recursive: true, force: true })
