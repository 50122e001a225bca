import { expect, it } from 'vitest'
import { buildCommands } from '../../../../src/cli/commands/index.ts'
import { findCommand } from '../../../../src/cli/parse/match.ts'
import { tables } from '../../../../src/tables/index.ts'

const commands = buildCommands(tables)

it.each([
  ['leaf01 show storage', { question: 'past', hostname: 'leaf01' }],
  ['check custom json', { question: 'check-own' }],
  ['set limit history-days 7 route', { name: 'past-days', amount: 7, table: 'route' }],
  ['set limit history-gigabytes default', { name: 'past-gigabytes' }],
  ['add validation a type custom every 5m', { check: 'own' }],
  ['test channel ops', { integration: 'ops' }],
])('`%s` sends the name that the servers know', (line, body) => {
  const { command, args } = findCommand(commands, line.split(' '))
  expect(command.request(args)).toMatchObject({ body })
})
