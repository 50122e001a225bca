import { expect, it } from 'vitest'
import { compileGlob } from '../../../../src/base/text/parse/glob.ts'
import { buildCommands } from '../../../../src/cli/commands/index.ts'
import { findCommand, formatUsageProblem } from '../../../../src/cli/parse/match.ts'
import { deriveRestParameters } from '../../../../src/protocol/grammar/rest-parameters.ts'
import { builtinQueries } from '../../../../src/protocol/query/specs.ts'
import { tables } from '../../../../src/tables/index.ts'

const commands = buildCommands(tables)
const find = (line: string) => findCommand(commands, line.split(' '))

it('a host that is named like an option comes first, or is written as a pattern', () => {
  const times = { 'text-time': '2h', 'text-endtime': '1h' }
  expect(find('diff 2h 1h probe').args).toEqual({ ...times, probe: true })
  expect(find('probe diff 2h 1h').args).toEqual({ ...times, hostname: 'probe' })
  expect(find('diff 2h 1h prob[e]').args).toEqual({ ...times, hostname: 'prob[e]' })
  expect(['probe', 'probe1'].filter(compileGlob('prob[e]'))).toEqual(['probe'])
})

it('a host that is named like a command gets its pattern in the error', () => {
  expect(formatUsageProblem(find('test show bgp'))).toContain("netq 'tes[t]' show bgp")
  expect(find('tes[t] show bgp').args).toEqual({ hostname: 'tes[t]' })
})

it.each([
  'config show bgp',
  'show bgp vrf',
  'show bgp state',
  'add',
  'diff 2h 1h probe filter',
  'diff config 1h',
])('a keyword is not a name in: %s', (line) => expect(find(line)).toHaveProperty('problem'))

it.each(['probe', 'aging', 'bgp'])('takes hostname=%s for a host in the REST API', (hostname) => {
  const input = { 'text-time': '2h', 'text-endtime': '1h', hostname }
  const { toArguments } = deriveRestParameters(builtinQueries.diff.restUsage!, ['json'])
  expect(toArguments(new Map(Object.entries(input)))).toEqual({ ...input, json: true })
})
