import { expect, it } from 'vitest'
import { joinShellWords, splitShellWords } from '../../../web/lib/shell-words.ts'

it.each([
  ["  'leaf*' show  interfaces ", ['leaf*', 'show', 'interfaces']],
  [`a"b c"'d'\\ e`, ['ab cd e']],
  [`'' "it's"`, ['', "it's"]],
  ['$(id) | sh; `id` > x', ['$(id)', '|', 'sh;', '`id`', '>', 'x']],
  ["'open", undefined],
  ['', []],
])('parts a line as a shell does, and does no more of what a shell does: %s', (line, words) => {
  expect(splitShellWords(line)).toEqual(words)
})

it('writes words so that they are read as the same', () => {
  const words = ['show', '', 'leaf*', "it's", 'a b', '\\', '"']
  expect(splitShellWords(joinShellWords(words))).toEqual(words)
})
