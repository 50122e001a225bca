import { expect, test } from 'vitest'
import { LiveModel } from '../../../../src/checks/monitor/live-model.ts'
import { CheckMonitor } from '../../../../src/checks/monitor/monitor.ts'
import { reachabilityCheck } from '../../../../src/checks/reachability.ts'
import { formatSubject } from '../../../../src/protocol/checks/verdict-record.ts'
import { toTraceRule } from '../../../../src/settings/validations/saved-trace.ts'
import { NOW } from '../../../support/query/fake-reader.ts'
import { getMac, overlay } from '../../query/trace/helpers.ts'

const TO_MAC = { mac: getMac(overlay(), 'server02', 'eth1'), vlan: true, '1-4096': '10' }
const TO_IP = { ip: '172.16.10.102' }
const none = async () => []
const withoutVlan = () => overlay().change('leaf02', 'swp1', { vlans: ['20'], pvid: 20 })

/** Returns the verdict that the monitor offers for a trace from server01. */
async function readVerdict(network, target, ruleCreated = 1) {
  const args = { ...target, source: 'server01' }
  const trace = { name: 'web', created: 1, by: 'alice', check: 'trace', every: 300_000, args }
  const sources = {
    store: network.reader(),
    acceptances: none,
    customChecks: none,
    blueprint: async () => undefined,
    intent: async () => [toTraceRule({ ...trace, created: ruleCreated })],
    validations: async () => [trace],
  }
  const clock = { now: () => 0, cost: () => 0 }
  const monitor = new CheckMonitor([reachabilityCheck], new LiveModel(async () => true), clock)
  for (let sequence = 0; ; sequence++) {
    const { hasMore, verdicts } = await monitor.poll(sequence, sources, NOW)
    if (!hasMore) return verdicts[formatSubject('web')]
  }
}

test.each([TO_MAC, TO_IP])('the trace to %j has the verdict of its rule', async (target) => {
  const passed = { check: 'trace', every: 300_000, verdict: 'passed', judged: 1, failed: 0, unknown: 0 }
  expect(await readVerdict(overlay(), target)).toMatchObject(passed)
  const failed = { verdict: 'failed', failed: 1, what: expect.stringMatching(/^dropped at leaf0/) }
  expect(await readVerdict(withoutVlan(), target)).toMatchObject(failed)
  for (const silent of ['server01', 'leaf02']) {
    const unknown = { verdict: 'unknown', unknown: 1, what: expect.stringContaining(silent) }
    expect(await readVerdict(overlay().silent(silent), target)).toMatchObject(unknown)
  }
})

test('a trace to a node that does not exist is unknown', async () =>
  expect(await readVerdict(overlay(), { target: 'absent' })).toMatchObject({
    verdict: 'unknown',
    what: 'absent matches no node',
  }))

test('a trace does not get the verdict of an earlier one with its name', async () =>
  expect(await readVerdict(overlay(), TO_IP, 0)).toMatchObject({ verdict: 'unknown', what: 'not run yet' }))
