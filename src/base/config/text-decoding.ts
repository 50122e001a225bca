import { isUtf8 } from 'node:buffer'
import { readBytesIfExists } from '../platform/files.ts'

/** Reads a file that a user wrote, with decodeUserText. Returns undefined if it does not exist. */
export function readUserTextIfExists(path: string): string | undefined {
  const bytes = readBytesIfExists(path)
  return bytes && decodeUserText(bytes)
}

/**
 * Decodes a file as editors save it: UTF-8, UTF-16 with or without a byte order mark, or Windows-1252 (a
 * superset of Latin-1). The result has LF line ends and no byte order mark.
 */
export function decodeUserText(bytes: Buffer): string {
  return normalizeLineEnds(decodeUtf16(bytes) ?? decodeUtf8OrWindows1252(bytes))
}

/**
 * Converts CRLF and CR to LF. Removes the DOS end-of-file mark, and the byte order mark of each file that was
 * concatenated into the text.
 */
export function normalizeLineEnds(text: string): string {
  return text
    .replace(/\r{1,2}\n|\r/g, '\n')
    .replace(/^\ufeff+/gm, '')
    .replace(/\x1a\n?$/, '')
}

/**
 * Replaces no-break and typographic spaces with plain ones, and removes invisible characters. Both come with
 * text that is copied from a web page or a word processor. Line numbers do not change. Joiners stay
 * between other characters than ASCII, because emoji and some scripts need them.
 */
export function normalizeSpaces(text: string): string {
  return text
    .replace(/[\u00a0\u1680\u2000-\u200a\u202f\u205f\u3000]/g, ' ')
    .replace(/[\u00ad\u200b\u200e\u200f\u202a-\u202e\u2060\u2066-\u2069\ufeff]/g, '')
    .replace(/(?<![^\0-\x7f])(\u200c|\u200d)+|(\u200c|\u200d)+(?![^\0-\x7f])/g, '')
}

const SAMPLE_BYTES = 512

/** Returns undefined for another encoding. Without a byte order mark, ASCII shows as alternating zeros. */
function decodeUtf16(bytes: Buffer): string | undefined {
  const units = bytes.subarray(0, bytes.length - (bytes.length % 2))
  if (units.length === 0) return undefined
  const sample = units.subarray(0, SAMPLE_BYTES)
  const isMostlyZero = (parity: number) =>
    sample.filter((byte, i) => i % 2 === parity && byte === 0).length > sample.length / 4
  const mark = units.readUInt16BE(0)
  const even = isMostlyZero(0)
  const odd = isMostlyZero(1)
  if (mark === 0xfffe || (odd && !even)) return units.toString('utf16le')
  if (mark === 0xfeff || (even && !odd)) return Buffer.from(units).swap16().toString('utf16le')
  return undefined
}

/** The characters 0x80 to 0x9f, in which Windows-1252 differs from Latin-1. */
const WINDOWS_1252_EXTRAS = '€\x81‚ƒ„…†‡ˆ‰Š‹Œ\x8dŽ\x8f\x90‘’“”•–—˜™š›œ\x9džŸ'

/** Decides line by line, so that one comment in Latin-1 does not garble the UTF-8 values of other lines. */
function decodeUtf8OrWindows1252(bytes: Buffer): string {
  if (isUtf8(bytes)) return bytes.toString('utf8')
  return bytes.toString('latin1').replace(/^\xef\xbb\xbf|[^\r\n]+/g, (line) => {
    const lineBytes = Buffer.from(line, 'latin1')
    if (isUtf8(lineBytes)) return lineBytes.toString('utf8')
    return line.replace(/[\x80-\x9f]/g, (char) => WINDOWS_1252_EXTRAS[char.charCodeAt(0) - 0x80]!)
  })
}

/**
 * Repairs shell or SQL text that was copied from a document: pairs of curly quotes and typographic spaces
 * become plain ones, except within straight quotes.
 */
export function straightenCode(code: string): string {
  const parts = /('[^']*'|"[^"]*")|(?<!\w)“([^“”"]*)”|(?<!\w)‘([^‘’']*)’|[^ -~]/gu
  return code.replace(parts, (part, straight?: string, double?: string, single?: string) => {
    if (double !== undefined) return `"${double}"`
    return single !== undefined ? `'${single}'` : (straight ?? normalizeSpaces(part))
  })
}
