import { expect, it } from 'vitest'
import { buildCommands } from '../../../../src/cli/commands/index.ts'
import { EXAMPLE_TOPICS } from '../../../../src/cli/parse/examples.ts'
import { findCommand } from '../../../../src/cli/parse/match.ts'
import { tables } from '../../../../src/tables/index.ts'

const commands = buildCommands(tables)
const splitWords = (line: string) =>
  (line.match(/"[^"]*"|\S+/g) ?? []).map((word) => word.replace(/^(["'])(.*)\1$/, '$2'))

it.each(Object.entries(EXAMPLE_TOPICS))('every step of netq example %s parses', (_, { steps }) => {
  for (const line of Object.keys(steps))
    expect(findCommand(commands, splitWords(line)), line).toHaveProperty('command')
})

it.each([
  ['leaf07', { hostname: 'leaf07', yes: true }],
  ['leaf*', { hostname: 'leaf*' }],
])('decommission %s purge skips the confirmation only for a single host', (hostname, body) => {
  const found = findCommand(commands, ['decommission', hostname, 'purge'])
  if ('problem' in found || found.command.handledBy !== 'cts-auth') throw new Error('not a cts-auth command')
  expect(found.command.request(found.args)).toEqual({ path: '/v1/decommission', body })
})
