/** Streams in the age format, in which backups are encrypted. No message quotes a key or a file's content. */
import { createWriteStream } from 'node:fs'
import type { Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { errorMessage } from './log.ts'

/** Appended to the name of an encrypted file. */
export const ENCRYPTED_SUFFIX = '.age'

/** Loaded on demand, because setting up its curves would slow down every start of cts-auth. */
const loadAge = () => import('age-encryption')

/** None of the private keys belongs to a recipient of the file. */
export class WrongKeyError extends Error {}

/** Encrypts and closes `input`. `target` must not exist; the caller commits or removes it. */
export async function encryptToFile(
  input: Readable,
  target: string,
  recipients: readonly string[],
): Promise<void> {
  try {
    const encrypter = new (await loadAge()).Encrypter()
    for (const recipient of recipients) encrypter.addRecipient(recipient)
    const encrypted = await encrypter.encrypt(toWebStream(input))
    await pipeline(encrypted, createWriteStream(target, { flags: 'wx', mode: 0o640 }))
  } finally {
    input.destroy()
  }
}

/** Throws if a private key is malformed. That error quotes the key, so it must not be shown. */
export async function createDecrypter(identities: readonly string[]) {
  const decrypter = new (await loadAge()).Decrypter()
  for (const identity of identities) decrypter.addIdentity(identity)
  return decrypter
}

/**
 * Decrypts and closes the stream that `open` returns.
 * @param path names the file in errors
 */
export async function* decryptStream(
  open: () => Readable,
  path: string,
  identities: readonly string[],
): AsyncGenerator<Uint8Array> {
  const decrypter = await createDecrypter(identities)
  const input = open()
  let readError: unknown
  input.on('error', (error) => {
    readError = error
  })
  try {
    yield* await decrypter.decrypt(toWebStream(input))
  } catch (error) {
    if ((error as NodeJS.ErrnoException).syscall || error === readError) throw error
    // The library has no error codes.
    if (errorMessage(error).startsWith('no identity matched'))
      throw new WrongKeyError(
        `${path} is encrypted to another key. Use the identity file of one of its recipients`,
      )
    throw new Error(`${path} is truncated or corrupt: it cannot be decrypted`)
  } finally {
    input.destroy()
  }
}

/** Reads one 64 KiB chunk at a time, which bounds both memory and the pauses of cts-auth's event loop. */
const toWebStream = (input: Readable): ReadableStream<Uint8Array> => ReadableStream.from(input)
