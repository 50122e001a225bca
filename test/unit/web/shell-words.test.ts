import { expect, it } from 'vitest'
import { joinShellWords, splitShellWords } from '../../../web/lib/shell-words.ts'

it.each([
  ["  'leaf*' show  interfaces ", ['leaf*', 'show', 'interfaces']],
  [`a"b c"'d'\\ e`, ['ab cd e']],
  [`'' "it's"`, ['', "it's"]],
  ['$(id) | sh; `id` > x', ['$(id)', '|', 'sh;', '`id`', '>', 'x']],
  ["'open", undefined],
  ['', []],
])('splits a line like a shell, without expanding anything: %s', (line, words) => {
  expect(splitShellWords(line)).toEqual(words)
})

it('joinShellWords output splits back into the same words', () => {
  const words = ['show', '', 'leaf*', "it's", 'a b', '\\', '"']
  expect(splitShellWords(joinShellWords(words))).toEqual(words)
})
