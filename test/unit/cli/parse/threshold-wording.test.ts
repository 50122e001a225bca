import { expect, it } from 'vitest'
import { commandResults } from '../../../../src/base/messages/command-results.ts'
import { apiErrors } from '../../../../src/base/messages/errors.ts'
import { buildCommands } from '../../../../src/cli/commands/index.ts'
import { findCommand } from '../../../../src/cli/parse/match.ts'
import { THRESHOLD_MESSAGES } from '../../../../src/cli/parse/threshold-wording.ts'
import { tables } from '../../../../src/tables/index.ts'

const commands = buildCommands(tables)
const facts = { name: 'cpu' }

it.each([
  ['set threshold cpu threshold 5', THRESHOLD_MESSAGES],
  ['del thresholds cpu', THRESHOLD_MESSAGES],
  ['del threshold cpu json', undefined],
  ['add tca tca_id cpu threshold 5', undefined],
])('only text for the threshold spelling is replaced: %s', (line, messages) => {
  expect(findCommand(commands, line.split(' ')).command.messages).toBe(messages)
})

it.each([
  ['tca-reset', commandResults],
  ...['no-tca', 'tca-taken', 'tca-changed', 'default-tca', 'many-tcas'].map((code) => [code, apiErrors]),
])("%s differs from the server's text only in the command that it suggests", (code, catalog) => {
  const [text, suggestion] = THRESHOLD_MESSAGES[code](facts).split(': netq ')
  expect(text).toBe(catalog.format({ code, facts }).split(': netq ')[0])
  const line = suggestion.replace('<name>', 'cpu').replace('<options>', 'threshold 5')
  expect(line).not.toContain('tca')
  expect(findCommand(commands, line.split(' '))).toHaveProperty('command')
})
