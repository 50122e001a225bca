import fc from 'fast-check'
import { expect, test } from 'vitest'
import { buildCommands } from '../../../../src/cli/commands/index.ts'
import {
  findCommand,
  findCommandContinuations,
  listNextKeywords,
  quoteWordsForError,
} from '../../../../src/cli/parse/match.ts'
import { mayContainSecret } from '../../../../src/cli/parse/secret-words.ts'
import { tables } from '../../../../src/tables/index.ts'
import { countRuns } from '../../../support/thorough.ts'

const commands = buildCommands(tables)
const keywords = [...new Set(commands.flatMap(({ usage }) => usage.match(/[a-z][\w-]*/g) ?? []))]
const ODD = ['', '-', '*', '[', '10.0.0.1', '10.0.0.0/99', '2h', '\x1b[2J', 'constructor', '__proto__']
const anyWord = fc.oneof(
  fc.constantFrom(...keywords),
  fc.constantFrom(...ODD),
  fc.string({ unit: 'binary', maxLength: 12 }),
)

/** A valid command prefix, built by following completions, with arbitrary words after it. */
const anyLine = fc
  .tuple(fc.array(fc.nat(), { maxLength: 5 }), fc.array(anyWord, { minLength: 1, maxLength: 3 }))
  .map(([choices, rest]) => {
    const words: string[] = []
    for (const choice of choices) {
      const next = listNextKeywords(commands, words)
      if (next.length > 0) words.push(next[choice % next.length]!)
    }
    return [...words, ...rest]
  })

test('any input either parses or yields a one-line error that quotes it, unless it may hold a secret', () => {
  const checkInput = (words: string[]) => {
    findCommandContinuations(commands, words)
    const found = findCommand(commands, words)
    if (!('problem' in found)) return
    expect(found.problem).toMatch(found.usage.length > 0 ? /^\P{Cc}+([.?]|, run:)$/u : /^\P{Cc}+[.?]$/u)
    const named = [words, ...words.map((word) => [word])].map(quoteWordsForError)
    expect(
      named.some((text) => found.problem.includes(text)),
      found.problem,
    ).toBe(!mayContainSecret(words))
  }
  fc.assert(fc.property(anyLine, checkInput), { numRuns: countRuns(300), seed: 13 })
})

test.each([
  ['check mlag json', 'check clag json'],
  ['config ts show retention', 'show retention'],
  ['check all save before', 'add snapshot before'],
  ['add validation pairs type mlag every 5m', 'add validation pairs type clag every 5m'],
])('netq %s sends the same request as netq %s', (...lines) => {
  const [first, other] = lines.map((line) => {
    const found = findCommand(commands, line.split(' '))
    return 'command' in found && 'request' in found.command ? found.command.request(found.args) : line
  })
  expect(first).toEqual(other)
})
