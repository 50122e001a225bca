import { expect, it } from 'vitest'
import { buildCommands } from '../../../../src/cli/commands/index.ts'
import { findCommand } from '../../../../src/cli/parse/match.ts'
import { validationSetting } from '../../../../src/settings/validations/schema.ts'
import { tables } from '../../../../src/tables/index.ts'

const BASE = { name: 'web', created: 1, by: 'alice' }

/** Takes a command line to the record that the servers store. */
function addTrace(trace: string) {
  const found = findCommand(buildCommands(tables), `add trace name web ${trace} interval 5m`.split(' '))
  if (!('command' in found && 'request' in found.command)) throw new Error(JSON.stringify(found))
  const body = JSON.parse(JSON.stringify(found.command.request(found.args).body))
  return validationSetting.schema.parse(validationSetting.parseRequest(BASE, body))
}

it.each(['10.0.0.5 from leaf01 vrf red bidir', '00:02:00:00:00:11 vlan 10 from leaf01'])(
  'lists a saved trace as it was typed: %s',
  (trace) =>
    expect(validationSetting.toJson(addTrace(trace))).toMatchObject({ check: 'trace', asked: trace }),
)

it.each([{ ip: '10.0.0.5' }, { source: 'leaf01' }])('rejects a trace with only %o', (args) => {
  const add = () => validationSetting.parseRequest(BASE, { check: 'trace', every: 60_000, args })
  expect(add).toThrow('needs a destination and a source')
})
