/** A backup names its store format in the comment of its gzip header (RFC 1952), so nothing need load it. */
import { readSync } from 'node:fs'
import { openUntrustedFile, useAndClose } from '../../base/platform/files.ts'
import type { BackupFile } from './files.ts'

/** The header that zlib writes, with the flag FCOMMENT. */
const GZIP_HEADER = Buffer.from([0x1f, 0x8b, 8, 0x10, 0, 0, 0, 0, 4, 3])
const LABEL_PREFIX = 'netq store format '
const LABEL_PATTERN = new RegExp(`^${LABEL_PREFIX}(\\d+)`)
const MAX_HEADER_BYTES = 64
const FIRST_FORMAT_WITH_ENCRYPTED_SECRETS = 2

/** Replaces the header of zlib's output, for which Node has no option. */
export async function* addFormatLabel(gzip: AsyncIterable<Buffer>, format: string): AsyncGenerator<Buffer> {
  yield Buffer.concat([GZIP_HEADER, Buffer.from(`${LABEL_PREFIX}${format}\0`)])
  let bytesToSkip = GZIP_HEADER.length
  for await (const chunk of gzip) {
    yield chunk.subarray(bytesToSkip)
    bytesToSkip = Math.max(0, bytesToSkip - chunk.length)
  }
}

/** Returns true for an unencrypted backup of format 1, which may have no label. */
export function hasClearTextSecrets({ path, isEncrypted }: BackupFile): boolean {
  if (isEncrypted) return false
  const header = Buffer.alloc(MAX_HEADER_BYTES)
  try {
    useAndClose(openUntrustedFile(path), (fd) => readSync(fd, header))
  } catch {
    // A read error is no reason to delete a backup early.
    return false
  }
  const [, format = '1'] = LABEL_PATTERN.exec(header.toString('latin1', GZIP_HEADER.length)) ?? []
  return Number(format) < FIRST_FORMAT_WITH_ENCRYPTED_SECRETS
}
