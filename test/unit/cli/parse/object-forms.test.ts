import { expect, it } from 'vitest'
import { buildCommands } from '../../../../src/cli/commands/index.ts'
import { completeCommandLine } from '../../../../src/cli/parse/completion.ts'
import { findCommand, formatUsageProblem } from '../../../../src/cli/parse/match.ts'
import { toObjectForm } from '../../../../src/cli/parse/object-forms.ts'
import { tables } from '../../../../src/tables/index.ts'

const commands = buildCommands(tables)
const find = (line) => findCommand(commands, line.split(' '))
const summarize = (line) => {
  const found = find(line)
  return 'problem' in found ? `${line}: ${found.problem}` : [found.command.usage, found.args]
}

it.each([
  ['add label leaf01 role=leaf', 'config ts add label leaf01 role=leaf'],
  ['set labels leaf01 role=leaf', 'config ts add label leaf01 role=leaf'],
  ['delete snapshot a', 'config ts del snapshot a'],
  ['show snapshots json', 'config ts show snapshot json'],
  ['show sites', 'config ts show site'],
  ['show servers', 'config ts show server'],
  ['set probes on', 'config ts set probes on'],
  ['accept loss all', 'config ts accept loss all'],
  ['add channel slack a webhook https://a', 'config ts add notifier slack a webhook https://a'],
  ['del channels a', 'del channel a'],
  ['test channel a', 'config ts notifier test a'],
  ['del filter a', 'config ts del notifier filter a'],
  ['set threshold a threshold 5', 'add tca tca_id a threshold 5'],
  ['del threshold a', 'del tca tca_id a'],
  ['add silence leaf01 for 1h', 'silence leaf01 for 1h'],
  ['del silence a', 'unsilence a'],
  ['add change a', 'change begin a'],
  ['del change a', 'change delete a'],
  ['del devices a', 'del device a'],
  ['add host', 'setup node'],
  ['get nodes', 'show agents'],
  ['get ip routes', 'show ip routes'],
  ['leaf01 get bgp', 'leaf01 show bgp'],
  ['show impact spine01', 'show impact nodes spine01'],
  ['spine01,leaf02 show impact', 'show impact nodes spine01,leaf02'],
  ['config add agent server 10.0.0.5', 'config add server 10.0.0.5'],
  ['show notification channel', 'config ts show notifier'],
  ['add notification channel pagerduty a integration-key k', 'add channel pagerduty a api-integration-key k'],
])('%s is %s', (typed, meant) => {
  expect(summarize(typed)).toEqual(summarize(meant))
})

it('every form that help shows runs its command', () => {
  const lines = commands
    .flatMap(({ usage, examples = [] }) => [
      usage.replace(' [json]', ''),
      ...examples.map((one) => one.slice(5)),
    ])
    .filter((line) => toObjectForm(line) !== line && 'command' in find(line))
  expect(lines.length).toBeGreaterThan(50)
  expect(lines.map((line) => summarize(toObjectForm(line)))).toEqual(lines.map(summarize))
})

it.each('set get list delete test status setup export apply ping import top'.split(' '))(
  '%s is still a hostname',
  (host) => {
    for (const query of ['show bgp', 'check bgp', 'sh int'])
      expect(find(`${host} ${query}`).args.hostname).toBe(host)
  },
)

it.each([
  ['ping 10.0.0.1', 'netq trace 10.0.0.1 from <hostname>'],
  ['leaf01 traceroute 10.0.0.1', 'netq trace 10.0.0.1 from leaf01'],
  ['leaf01 show config', 'netq leaf01 show changes config'],
  ['get routes', 'show ip routes'],
  ['add label leaf01', '`add label leaf01` is incomplete'],
  ['del server', 'netq config ts del server'],
  ['add silence', 'netq silence <hostname> for <span>'],
  ['del silence', 'netq unsilence <hostname>'],
  ['add threshold', 'netq add threshold event_id <event-id>'],
  ['add tca', 'netq add tca event_id <event-id>'],
  ['create credential a snmp-v9 sesame', 'The words are not repeated'],
])('%s leads to: %s', (line, hint) => {
  expect(formatUsageProblem(find(line))).toContain(hint)
})

it('completes verbs, nouns and what follows', async () => {
  const complete = (...words) => completeCommandLine(commands, words, { servers: [{ root: '/nonexistent' }] })
  expect(await complete('se')).toEqual(['set', 'setup'])
  expect(await complete('add', 'cha')).toEqual(['channel'])
  expect(await complete('set', 'probes', '')).toEqual(['off', 'on'])
})
