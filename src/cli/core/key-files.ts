import { openSync, readSync } from 'node:fs'
import { useAndClose } from '../../base/platform/files.ts'
import { errorMessage } from '../../base/platform/log.ts'
import { containsPrivateKey } from '../../base/text/parse/age-keys.ts'
import { MAX_KEY_FILE_BYTES } from '../../protocol/cluster/local-api.ts'
import { UserError } from '../../protocol/messages/exit-status.ts'
import { decodeUserFile } from './user-files.ts'

export const STDIN_PATH = '/dev/stdin'

/**
 * Reads a key or a certificate with the user's own rights, so that cts-auth, which is root, never opens it.
 * The file may be a pipe.
 */
export function readKeyBytes(path: string): Buffer {
  // The errors below would repeat it.
  if (containsPrivateKey(path))
    throw new UserError('give the path of the key file, not the key itself. Nothing was changed.')
  const buffer = Buffer.alloc(MAX_KEY_FILE_BYTES + 1)
  let length = 0
  try {
    const read = (fd: number) => {
      for (let count = -1; count !== 0 && length < buffer.length; length += count)
        count = readSync(fd, buffer, length, buffer.length - length, null)
    }
    // Standard input cannot be opened by its name if it is a socket, or another user's pipe.
    if (path === STDIN_PATH) read(0)
    else useAndClose(openSync(path, 'r'), read)
    if (length <= MAX_KEY_FILE_BYTES) return buffer.subarray(0, length)
  } catch (error) {
    throw new UserError(`cannot read ${path} (${errorMessage(error)}). Nothing was changed.`)
  }
  throw new UserError(
    `${path} exceeds ${MAX_KEY_FILE_BYTES / 1000} kB, so it is not a key or a certificate. Nothing was changed.`,
  )
}

export const readKeyFile = (path: string): string => decodeUserFile(path, readKeyBytes(path))

/** The line break that ends a file of one line is no part of the secret. */
export const readSecretFile = (path: string): string => readKeyFile(path).replace(/^(.*)\r?\n$/, '$1')
