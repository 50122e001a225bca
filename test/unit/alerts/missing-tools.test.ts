import { expect, test } from 'vitest'
import { monitoringCoverageCheck } from '../../../src/checks/monitoring-coverage.ts'
import { FPING_NOT_INSTALLED } from '../../../src/protocol/agent/missing-tools.ts'
import { Scenario } from '../../support/notifier/scenario.ts'
import { FakeNetwork } from '../../support/query/fake-network.ts'
import { agent, NOW, show } from '../../support/query/fake-reader.ts'

const failProbes = (why) => ({ unreadable: { probe: { since: NOW, why } } })
/** Only a new engine runs the further checks. */
const startWithCoverage = async () =>
  Object.assign(await Scenario.start(), { furtherChecks: [monitoringCoverageCheck] }).failOver()

test('nodes without fping are one warning, whenever they appear, until the last one has it', async () => {
  const scenario = await startWithCoverage()
  for (const node of ['leaf01', 'leaf02', 'leaf03']) {
    await scenario.setAgentInfo(node, failProbes(FPING_NOT_INSTALLED)).run(300)
    scenario.failOver()
  }
  const pages = ['WARNING nodes without fping send no probes; on each, run: apt-get install fping']
  expect(scenario.pages).toEqual(pages)
  expect(scenario.open[0].conditions.map(({ hostname }) => hostname)).toEqual(['leaf01', 'leaf02', 'leaf03'])
  await scenario.setAgentInfo('leaf01', {}).setAgentInfo('leaf02', {}).run(300)
  expect(scenario.open).toHaveLength(1)
  await scenario.setAgentInfo('leaf01', failProbes('fping has stopped reporting')).run(120)
  expect(scenario.pages).toEqual([...pages, expect.stringContaining('leaf01 probe: cannot be read')])
  await scenario.setAgentInfo('leaf01', {}).setAgentInfo('leaf03', {}).run(300)
  expect(scenario.open).toEqual([])
})

test('the alert for an unreadable table resolves when only a part of it stays unseen', async () => {
  const scenario = await startWithCoverage()
  const unreadable = { containerd: { since: NOW, why: 'ctr timed out' } }
  await scenario.setAgentInfo('leaf01', { unreadable }).run(300)
  expect(scenario.open).toHaveLength(1)
  await scenario.setAgentInfo('leaf01', { unseen: { containerd: ['host'] } }).run(300)
  expect(scenario.open).toEqual([])
})

test('a program that a collector lacks is listed by check coverage, and raises no alert', async () => {
  const unseen = { ruleset: ['nftables'], wireguard: ['wireguard'], port: ['of-a-later-release'] }
  const scenario = await startWithCoverage()
  await scenario.setAgentInfo('leaf01', { unseen }).run(300)
  expect([scenario.pages, scenario.open]).toEqual([[], []])

  const network = new FakeNetwork()
  network.agents.set('leaf01', agent('leaf01', {}, { unseen }))
  const { body, exit } = await show({ question: 'check-coverage', args: {} }, network.reader(), NOW)
  expect(body).toMatch(
    /leaf01 .*ruleset .*cannot be read: listing the nftables rules needs the package nftables/,
  )
  expect(body).toContain('a program that lists of-a-later-release is missing')
  expect(exit).toBe(0)
  const peers = await show({ question: 'wireguard', args: { json: true } }, network.reader(), NOW)
  expect(peers.body).toContain(
    'UNREADABLE: data is missing from leaf01: listing the WireGuard peers needs the package wireguard-tools.',
  )
})
