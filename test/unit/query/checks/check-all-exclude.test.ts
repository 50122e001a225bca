import { expect, it } from 'vitest'
import { buildCommands } from '../../../../src/cli/commands/index.ts'
import { findCommand } from '../../../../src/cli/parse/match.ts'
import { checkNames } from '../../../../src/protocol/query/check-specs.ts'
import { tables } from '../../../../src/tables/index.ts'
import { FakeNetwork } from '../../../support/query/fake-network.ts'
import { NOW, show } from '../../../support/query/fake-reader.ts'

const commands = buildCommands(tables)
const network = new FakeNetwork()
  .node('a')
  .node('b')
  .routed('a', 'p1', 'b', 'p1')
  .put('ntp', 'a', { ntpApp: 'chronyd', ntpSync: 'no' })

async function run(line: string) {
  const { command, args } = findCommand(commands, `${line} json`.split(' '))
  const { body, exit } = await show(command.request(args).body, network.reader(), NOW)
  return { exit, ...JSON.parse(body) }
}

it('leaves checks out of the result and of the exit status, with a warning', async () => {
  expect((await run('check all')).exit).toBe(1)
  const { exit, checks, notes } = await run('check all exclude ntp,mlag,interfaces')
  expect(exit).toBe(0)
  expect(checks.map(({ check }) => check).join()).not.toMatch(/ntp|clag|interfaces/)
  expect(notes).toMatchObject([{ code: 'checks-excluded', facts: { checks: ['ntp', 'clag', 'interfaces'] } }])
})

it('does not pass if nothing is left to check', async () => {
  expect(await run(`check all exclude ${checkNames.join()}`)).toMatchObject({ exit: 2, verdict: 'unknown' })
})

it('refuses an unknown check', async () => {
  await expect(run('check all exclude reachabilty')).rejects.toThrow(/^Unknown check reachabilty.* custom\b/)
})
