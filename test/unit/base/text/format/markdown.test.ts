import { expect, it } from 'vitest'
import {
  escapeMarkdown,
  formatMarkdownCode,
  formatMarkdownHeading,
  formatMarkdownList,
  formatMarkdownTable,
} from '../../../../../src/base/text/format/markdown.ts'

it.each([
  ['10.0.0.1/32 via swp1: up -> down', '10.0.0.1/32 via swp1: up -> down'],
  ['<b>*a*</b> [x](y) &amp;', '\\<b>\\*a\\*\\</b> \\[x\\](y) \\&amp;'],
  ['1. one\r\n# two', '1\\. one \\# two'],
  ['    - item\u001b', '\\- item?'],
  ['https://www.example.com', 'https\\://www\\.example.com'],
])('escapes %j', (text, escaped) => expect(escapeMarkdown(text)).toBe(escaped))

it('keeps text within its cell, heading or list item', () => {
  expect(formatMarkdownTable(['A', 'B'], [['x|y', 'z\\']])).toBe('| A | B |\n|---|---|\n| x\\|y | z\\\\ |\n')
  expect(formatMarkdownHeading(2, 'a\nb')).toBe('## a b\n')
  expect(formatMarkdownList(['> a', 'b'])).toBe('- \\> a\n- b\n')
})

it('fences code that contains a fence', () => {
  expect(formatMarkdownCode('+ a\n```\n', 'diff')).toBe('````diff\n+ a\n```\n````\n')
})
