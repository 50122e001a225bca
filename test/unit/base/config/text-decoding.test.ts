import { describe, expect, it } from 'vitest'
import { decodeUserText } from '../../../../src/base/config/text-decoding.ts'

const TEXT = 'vrf: mgmt\n# Zürich\n'
const utf16 = (text: string) => Buffer.from(text, 'utf16le')

describe('decodeUserText', () => {
  it.each([
    ['UTF-8', Buffer.from(TEXT)],
    ['UTF-8 with a byte order mark', Buffer.from(`\ufeff${TEXT}`)],
    ['UTF-16LE with a mark and CRLF', utf16(`\ufeff${TEXT.replaceAll('\n', '\r\n')}`)],
    ['UTF-16BE with a mark', utf16(`\ufeff${TEXT}`).swap16()],
    ['CR', Buffer.from(TEXT.replaceAll('\n', '\r'))],
    ['CRLF that was converted twice', Buffer.from(TEXT.replaceAll('\n', '\r\r\n'))],
  ])('reads %s', (_, bytes) => expect(decodeUserText('f', bytes)).toBe(TEXT))

  it.each(['', 'a\ufffd\u00a0“b”\u200b'])('keeps every character of %j', (text) => {
    expect(decodeUserText('f', Buffer.from(text))).toBe(text)
  })

  it.each([
    ['Latin-1', Buffer.from(TEXT, 'latin1'), 'line 2: this is not UTF-8'],
    ['Latin-1 with CR', Buffer.from('a\rb\rü', 'latin1'), 'line 3: this is not UTF-8'],
    ['UTF-16LE without a mark', utf16('vrf: mgmt\n'), 'line 1: this is not UTF-8'],
    ['UTF-16 appended to UTF-8', Buffer.concat([Buffer.from(TEXT), utf16('a')]), 'line 3: this is not UTF-8'],
    ['UTF-16 that is cut off', utf16(`\ufeff${TEXT}a`).subarray(0, -1), 'line 3: this is not UTF-16LE'],
    ['UTF-32', Buffer.from([0xff, 0xfe, 0, 0, 0x61, 0, 0, 0]), 'line 1: this is not UTF-16LE'],
  ])('refuses %s', (_, bytes, problem) => {
    expect(() => decodeUserText('f', bytes)).toThrow(`f, ${problem} text: save the file as UTF-8`)
  })
})
