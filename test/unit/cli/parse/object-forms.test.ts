import { expect, it } from 'vitest'
import { buildCommands } from '../../../../src/cli/commands/index.ts'
import { completeCommandLine } from '../../../../src/cli/parse/completion.ts'
import { findCommand, formatUsageProblem } from '../../../../src/cli/parse/match.ts'
import { tables } from '../../../../src/tables/index.ts'

const commands = buildCommands(tables)
const find = (line) => findCommand(commands, line.split(' '))
const summarize = (line) => {
  const found = find(line)
  return 'problem' in found ? `${line}: ${found.problem}` : [found.command.usage, found.args]
}

it.each([
  ['set labels leaf01 role=leaf', 'add label leaf01 role=leaf'],
  ['delete snapshot a', 'del snapshot a'],
  ['show snapshots json', 'show snapshot json'],
  ['show sites', 'show site'],
  ['show servers', 'config ts show server'],
  ['del channels a', 'del channel a'],
  ['delete filters a', 'del filter a'],
  ['show thresholds a', 'show threshold a'],
  ['add silence leaf01 for 1h', 'silence leaf01 for 1h'],
  ['del silence a', 'unsilence a'],
  ['add change a', 'change begin a'],
  ['del change a', 'change delete a'],
  ['del devices a', 'del device a'],
  ['add host', 'setup node'],
  ['show node', 'show agents'],
  ['leaf01 show nodes json', 'leaf01 show agents json'],
  ['get nodes', 'show agents'],
  ['get ip routes', 'show ip routes'],
  ['leaf01 get bgp', 'leaf01 show bgp'],
  ['show impact spine01', 'show impact nodes spine01'],
  ['spine01,leaf02 show impact', 'show impact nodes spine01,leaf02'],
  ['config add agent server 10.0.0.5', 'config add server 10.0.0.5'],
  ['config ts add notifier slack a webhook https://a', 'add channel slack a webhook https://a'],
  [
    'config ts add notifier pagerduty a api-integration-key k',
    'add channel pagerduty a api-integration-key k',
  ],
  ['config ts add notifier filter a output None', 'add filter a output None'],
  ['config ts add notifier loglevel info', 'add notifier loglevel info'],
  ['config ts del notifier slack a', 'del notifier slack a'],
  ['config ts del notifier pagerduty a', 'del notifier pagerduty a'],
  ['config ts del notifier filter a', 'del filter a'],
  ['config ts del notifier loglevel', 'del notifier loglevel'],
  ['conf ts sh notif json', 'show channels json'],
  ['sh int swp1', 'show interfaces swp1'],
  ['show notification channel', 'show channels'],
  ['add notification channel pagerduty a integration-key k', 'add channel pagerduty a api-integration-key k'],
])('%s is %s', (typed, meant) => {
  expect(find(typed)).toHaveProperty('command')
  expect(summarize(typed)).toEqual(summarize(meant))
})

it.each([
  ['add threshold event_id TCA_LINK tca_name a', 'add tca event_id TCA_LINK tca_name a'],
  ['add threshold TCA_LINK threshold 5', 'add tca event_id TCA_LINK threshold 5'],
  ['set threshold a threshold 5', 'add tca tca_id a threshold 5'],
  ['del threshold a', 'del tca tca_id a'],
  ['show threshold json', 'show tca json'],
  ['del filter a', 'del notifier filter a'],
])('%s is declared as it is typed, and sends the request of %s', (line, other) => {
  const toRequest = ({ command, args }) => command.request(args)
  expect(find(line).command.usage).toContain(line.split(' ', 2).join(' '))
  expect(toRequest(find(line))).toEqual(toRequest(find(other)))
})

it.each('get list delete ping top'.split(' '))('%s is a hostname', (host) => {
  for (const query of ['show bgp', 'check bgp', 'sh int'])
    expect(find(`${host} ${query}`).args.hostname).toBe(host)
})

it.each([
  ['ping 10.0.0.1', 'netq trace 10.0.0.1 from <hostname>'],
  ['leaf01 traceroute 10.0.0.1', 'netq trace 10.0.0.1 from leaf01'],
  ['leaf01 show config', 'netq leaf01 show changes config'],
  ['get routes', 'show ip routes'],
  ['config ts add snapshot a', 'Did you mean `add snapshot a`?'],
  ['config ts show snapshots', 'Did you mean `show snapshots`?'],
  ['config ts add certificate', '`config ts add certificate` is incomplete'],
  ['add certificate', '`add certificate` is incomplete'],
  ['config ts show backups all', 'unexpected `all`'],
  ['config ts add notifier filter', 'netq add filter <name>'],
  ['add label leaf01', '`add label leaf01` is incomplete'],
  ['del server', 'netq config ts del server'],
  ['add silence', 'netq silence <hostname> for <span>'],
  ['del silence', 'netq unsilence <hostname>'],
  ['add threshold', 'netq add threshold [event_id] <event-id>'],
  ['add tca', 'netq add tca event_id <event-id>'],
  ['create credential a snmp-v9 sesame', 'The words are not repeated'],
])('%s leads to: %s', (line, hint) => {
  expect(formatUsageProblem(find(line))).toContain(hint)
})

it('completes verbs, nouns and what follows', async () => {
  const complete = (...words) => completeCommandLine(commands, words, { servers: [{ root: '/nonexistent' }] })
  expect(await complete('se')).toEqual(['set', 'setup'])
  expect(await complete('add', 'cha')).toEqual(['channel'])
  expect(await complete('set', 'thr')).toEqual(['threshold'])
  expect(await complete('del', 'fi')).toEqual(['filter'])
  expect(await complete('set', 'probes', '')).toEqual(['off', 'on'])
})
