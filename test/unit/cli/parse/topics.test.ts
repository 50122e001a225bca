import { expect, it } from 'vitest'
import { buildCommands } from '../../../../src/cli/commands/index.ts'
import { EXAMPLE_TOPICS } from '../../../../src/cli/parse/examples.ts'
import { findCommand } from '../../../../src/cli/parse/match.ts'
import { tables } from '../../../../src/tables/index.ts'

const commands = buildCommands(tables)
const wordsOf = (line: string) =>
  (line.match(/"[^"]*"|\S+/g) ?? []).map((word) => word.replace(/^(["'])(.*)\1$/, '$2'))

it.each(Object.entries(EXAMPLE_TOPICS))('every line of netq example %s is a command', (_, { steps }) => {
  for (const [line] of steps) expect(findCommand(commands, wordsOf(line)), line).toHaveProperty('command')
})

it.each([
  ['leaf07', { hostname: 'leaf07', yes: true }],
  ['leaf*', { hostname: 'leaf*' }],
])('decommission %s purge asks before it removes hosts by a pattern only', (hostname, body) => {
  const found = findCommand(commands, ['decommission', hostname, 'purge'])
  if ('problem' in found || found.command.handledBy !== 'cts-auth') throw new Error('it is no command')
  expect(found.command.request(found.args)).toEqual({ path: '/v1/decommission', body })
})
