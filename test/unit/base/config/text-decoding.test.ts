import { describe, expect, it } from 'vitest'
import { decodeUserText, normalizeSpaces } from '../../../../src/base/config/text-decoding.ts'

const TEXT = '# Zürich\nvrf: mgmt\n'
const utf16 = (text: string) => Buffer.from(text, 'utf16le')

describe('decodeUserText', () => {
  it.each([
    ['UTF-8', Buffer.from(TEXT)],
    ['UTF-8 with a byte order mark', Buffer.from(`\ufeff${TEXT}`)],
    ['two concatenated files with marks', Buffer.from('\ufeff# Zürich\n\ufeffvrf: mgmt\n')],
    ['UTF-16LE', utf16(TEXT)],
    ['UTF-16LE with a mark and CRLF', utf16(`\ufeff${TEXT.replaceAll('\n', '\r\n')}`)],
    ['UTF-16BE', utf16(TEXT).swap16()],
    ['UTF-16BE with a mark', utf16(`\ufeff${TEXT}`).swap16()],
    ['Latin-1', Buffer.from(TEXT, 'latin1')],
    ['CR', Buffer.from(TEXT.replaceAll('\n', '\r'))],
    ['CRLF that was converted twice', Buffer.from(TEXT.replaceAll('\n', '\r\r\n'))],
    ['a DOS end-of-file mark', Buffer.from(`${TEXT}\x1a`)],
  ])('reads %s', (_, bytes) => expect(decodeUserText(bytes)).toBe(TEXT))

  it('reads Windows-1252 and UTF-8 lines in one file', () => {
    const bytes = Buffer.concat([Buffer.from('# \x93\x80\x94\n', 'latin1'), Buffer.from('a: ü\n')])
    expect(decodeUserText(bytes)).toBe('# “€”\na: ü\n')
  })

  it('reads an empty file', () => expect(decodeUserText(Buffer.alloc(0))).toBe(''))
})

it('normalizeSpaces replaces no-break spaces and removes invisible characters', () => {
  expect(normalizeSpaces('a\u00a0b\u200b\u202fc\n')).toBe('a b c\n')
  expect(normalizeSpaces('a\u200d 👩\u200d💻')).toBe('a 👩\u200d💻')
})
