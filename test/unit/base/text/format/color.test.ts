import { expect, it } from 'vitest'
import { colorize } from '../../../../../src/base/text/format/color.ts'

it.each([
  ['leaf01  swp1  down  2h', 'leaf01  swp1  \x1b[31mdown\x1b[0m  2h'],
  ['swp51  failed (Interface down)', 'swp51  \x1b[31mfailed\x1b[0m (Interface down)'],
  ['10.0.0.6  unreachable: no route', '10.0.0.6  \x1b[31munreachable\x1b[0m: no route'],
  ['10.0.0.7  syncing 42%', '10.0.0.7  \x1b[33msyncing 42%\x1b[0m'],
  ['STALE: this is old', '\x1b[1mSTALE\x1b[0m: this is old'],
])('highlights the state in %j', (line, expected) => expect(colorize(`${line}\n`)).toBe(`${expected}\n`))

it.each([
  'Total Nodes: 3, Failed Nodes: 1',
  '    "state": "down",',
  'countdown  up  shutdown',
  'the link went down',
])('leaves %j uncolored', (line) => expect(colorize(line)).toBe(line))
