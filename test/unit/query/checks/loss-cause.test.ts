import { expect, it, onTestFinished } from 'vitest'
import { NOW, SECOND, show } from '../../../support/query/fake-reader.ts'
import { HistoryFixture } from '../../../support/query/history-fixture.ts'
import { addProbe, addRetransmissions, LOSSY } from '../../../support/query/measurements.ts'
import { leafSpine } from '../trace/helpers.ts'

const TABLES = ['link', 'lldp', 'address', 'route', 'neighbor', 'probe', 'cable-balance', 'retransmission']

/** Makes a change, lets loss be measured 10 s later, and returns the probable cause. */
async function findCause(change, measure) {
  const history = new HistoryFixture(NOW - 7201 * SECOND)
  onTestFinished(() => history.close())
  const network = leafSpine()
  const recorded = new Set()
  const record = (secondsAgo) => {
    for (const table of TABLES)
      for (const { hostname, row } of network.rows(table)) {
        const text = JSON.stringify([table, hostname, row])
        if (!recorded.has(text)) history.add(NOW - secondsAgo * SECOND, hostname, { [table]: row })
        recorded.add(text)
      }
  }
  record(7200)
  change(network)
  record(40)
  measure(network)
  record(30)
  const request = { question: 'check-reachability', args: { explain: true, json: true } }
  const { body } = await show(request, history.history.openAt(NOW, NOW), NOW, history.history)
  const { failedNodes, probableCause } = JSON.parse(body)
  expect(failedNodes).toHaveLength(1)
  return probableCause
}

const setMtu = (hostname, port) => (network) => network.change(hostname, port, { mtu: 9000 })
const loseProbes = (network) =>
  addProbe(addProbe(network, 'server01', 'leaf02', LOSSY), 'leaf01', 'leaf02', LOSSY)
const loseOnCable = (network) =>
  addRetransmissions(network.cableBalance('spine01:swp2', 'leaf02:swp51', 'lossy', 1), 'server01', 'server02')

it.each([
  ['lost probes', 'a node that none crosses', setMtu('server02', 'eth1'), loseProbes, null],
  ['lost probes', 'a node that only one crosses', setMtu('server01', 'eth1'), loseProbes, null],
  ['lost probes', 'a node that all may cross', setMtu('spine02', 'swp2'), loseProbes, /^spine02 link swp2/],
  ['a lossy cable', 'another port of its node', setMtu('spine01', 'swp1'), loseOnCable, null],
  ['a lossy cable', 'its far port', setMtu('spine01', 'swp2'), loseOnCable, /^spine01 link swp2/],
])('the cause of %s after a change on %s', async (_, __, change, measure, cause) => {
  expect(await findCause(change, measure)).toEqual(cause && expect.stringMatching(cause))
})
