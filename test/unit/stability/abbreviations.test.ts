import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { expect, it } from 'vitest'
import { buildCommands } from '../../../src/cli/commands/index.ts'
import { findCommand } from '../../../src/cli/parse/match.ts'
import { tables } from '../../../src/tables/index.ts'

// If a new keyword breaks an abbreviation, add the keyword to src/base/grammar/abbreviations.ts.
it('a released abbreviation keeps its meaning', () => {
  const commands = buildCommands(tables)
  const read = (line: string) => {
    const found = findCommand(commands, line.split(' '))
    return 'problem' in found ? found.problem : [found.command.usage, found.args]
  }
  const text = readFileSync(join(import.meta.dirname, 'released-abbreviations.txt'), 'utf8')
  const lines = text.split('\n').filter((line) => /^\w/.test(line))
  expect(lines.length).toBeGreaterThan(1000)
  const broken = lines.flatMap((line) => {
    const full = read(line.replace(/[[\]]/g, ''))
    const short = read(line.replace(/\[.*\]/, ''))
    return Array.isArray(full) && isDeepStrictEqual(short, full) ? [] : [`${line}: ${short}`]
  })
  expect(broken).toEqual([])
})
