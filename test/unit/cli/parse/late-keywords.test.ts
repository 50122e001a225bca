import { expect, it } from 'vitest'
import { deriveRestParameters } from '../../../../src/base/grammar/rest-parameters.ts'
import { compileGlob } from '../../../../src/base/text/parse/glob.ts'
import { buildCommands } from '../../../../src/cli/commands/index.ts'
import { findCommand } from '../../../../src/cli/parse/match.ts'
import { builtinQueries } from '../../../../src/query/definitions/specs.ts'
import { tables } from '../../../../src/tables/index.ts'

const commands = buildCommands(tables)
function readArguments(line: string) {
  const found = findCommand(commands, line.split(' '))
  return 'problem' in found ? found.problem : found.args
}

it.each<[string, object]>([
  ['add show bgp', { hostname: 'add' }],
  ['ack show interfaces json', { hostname: 'ack', json: true }],
  ['del sh lldp', { hostname: 'del' }],
  ['mcp show bgp', { hostname: 'mcp' }],
  ['mc sh bgp', { hostname: 'mc' }],
  ['unack show ip routes', { hostname: 'unack' }],
  ['show bgp state', { 'bgp-session': 'state' }],
  ['show bgp state vrf failed', { 'bgp-session': 'state', vrf: 'failed' }],
  ['show sensors all regulator', { name: 'regulator' }],
  ['show changes between config and 1h', { 'text-time': 'config' }],
  ['diff 2h 1h probe bgp', { hostname: 'probe', bgp: true }],
  ['probe diff 2h 1h', { hostname: 'probe' }],
  ['diff config 1h', { 'text-time': 'config' }],
  ['check all hostnames explain', { hostnames: 'explain' }],
  ['check all against exclude', { 'text-endtime': 'exclude' }],
  ['config ts add notifier slack ca webhook https://x.example/y', { name: 'ca' }],
])('reads a later keyword as a name in: %s', (line, expected) => {
  expect(readArguments(line)).toMatchObject(expected)
})

it('prefers the keyword where both readings fit, and a pattern names the host', () => {
  const times = { 'text-time': '2h', 'text-endtime': '1h' }
  expect(readArguments('show bgp state failed')).toEqual({ state: true, failed: true })
  expect(readArguments('diff 2h 1h probe')).toEqual({ ...times, probe: true })
  expect(readArguments('diff 2h 1h prob[e]')).toEqual({ ...times, hostname: 'prob[e]' })
  expect(['probe', 'probe1'].filter(compileGlob('prob[e]'))).toEqual(['probe'])
})

it.each(['config show bgp', 'show bgp vrf', 'add', 'diff 2h 1h probe filter'])(
  'still refuses: %s',
  (line) => {
    expect(readArguments(line)).toBeTypeOf('string')
  },
)

it.each(['probe', 'aging', 'bgp'])('takes hostname=%s for a host in the REST API', (hostname) => {
  const input = { 'text-time': '2h', 'text-endtime': '1h', hostname }
  const { toArguments } = deriveRestParameters(builtinQueries.diff.restUsage!, ['json'])
  expect(toArguments(new Map(Object.entries(input)))).toEqual({ ...input, json: true })
})
