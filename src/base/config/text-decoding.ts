import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js'
import { attempt } from '../attempt.ts'
import { readBytesIfExists } from '../platform/files.ts'
import { ConfigError } from './config-error.ts'

/** Reads a file that a user wrote, and throws like decodeUserText. Returns undefined if it does not exist. */
export function readUserTextIfExists(path: string): string | undefined {
  const bytes = readBytesIfExists(path)
  return bytes && decodeUserText(path, bytes)
}

/**
 * Decodes UTF-8, or the UTF-16 that a byte order mark announces. The result has LF line ends and no mark.
 * @throws ConfigError with the first line that is not text in that encoding
 */
export function decodeUserText(path: string, bytes: Uint8Array): string {
  // The library's legacyHookDecode cannot report an invalid byte, and would add 27 kB to every bundle.
  const encoding = getBOMEncoding(bytes) ?? 'utf-8'
  const text = attempt(() => new TextDecoder(encoding, { fatal: true }).decode(bytes), undefined)
  if (text !== undefined && !text.includes('\0')) return normalizeLineEnds(text)
  const lines = normalizeLineEnds(new TextDecoder(encoding).decode(bytes)).split('\n')
  const line = lines.findIndex((content) => /[\0\ufffd]/.test(content)) + 1
  const message = `this is not ${encoding.toUpperCase()} text: save the file as UTF-8`
  throw new ConfigError([{ path, line, message }])
}

/** Converts CRLF and CR to LF, and also a CRLF that was converted twice. */
export const normalizeLineEnds = (text: string): string => text.replace(/\r{1,2}\n|\r/g, '\n')
