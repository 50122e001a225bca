import { expect, test } from 'vitest'
import { findBgpSession } from '../../../../src/protocol/alerts/earlier-rows.ts'
import {
  isReplacedByAlerts,
  toCorrectionEvent,
  toFiringEvent,
} from '../../../../src/protocol/events/alert-event.ts'
import { changeToEvent } from '../../../../src/protocol/events/events.ts'
import { createPipeline } from '../../../support/notifier/change-pages.ts'
import { leafSpine } from '../../query/trace/helpers.ts'

const SUMMARY = 'leaf01 swp51: BGP session to spine01 is down'
const PORT = { hostname: 'leaf01', interface: 'swp51' }
const MESSAGE = 'leaf01 swp51: BGP session to spine01: not established'

const createAlert = (summary: string, headline?: object) => ({
  id: '7',
  state: 'firing',
  severity: 'ERROR',
  hostname: 'leaf01',
  summary,
  headline,
  since: 0,
  cause: { hostname: 'spine01', text: 'config: neighbor swp1 shutdown', time: 0 },
  conditions: [{ ...PORT, scope: 'session', name: 'bgp', message: MESSAGE }],
  notification: { count: 1, time: 0, severity: 'ERROR', recipients: {}, informed: {} },
})

const listFolded = (alert) => toFiringEvent(alert, 0, 'informed').alert!.folded!.conditions

test('a page omits the condition of the session that it is about, whatever its title', () => {
  const fault = 'The peering with spine01 has failed'
  expect(listFolded(createAlert(fault, { fault, sessionPort: PORT }))).toEqual([])
})

test.each([null, { ...PORT, interface: 'swp52' }])('but not if its session is on %j', (sessionPort) => {
  expect(listFolded(createAlert(SUMMARY, { fault: SUMMARY, sessionPort }))).toEqual([MESSAGE])
})

test.each([undefined, { fault: SUMMARY }])(
  'an earlier row with the headline %j pages as before',
  (headline) => {
    expect(listFolded(createAlert(SUMMARY, headline))).toEqual([])
    expect(listFolded(createAlert('leaf01 lost its BGP sessions', headline))).toEqual([MESSAGE])
  },
)

test('the engine stores the port and the neighbor of a failed session', async () => {
  const create = (state: string) =>
    leafSpine().put('bgp', 'leaf01', { vrf: 'default', peerName: 'swp51', peerHostname: 'spine01', state })
  const pipeline = createPipeline(await create('established').learn())
  await pipeline.run(5)
  await pipeline.report(create('failed')).run(40)
  const [{ headline, conditions }] = pipeline.alerts
  expect(headline.sessionPort).toEqual(PORT)
  expect(conditions.flatMap(({ session }) => session ?? [])).toEqual([{ vrf: 'default', neighbor: 'swp51' }])
})

test.each([
  [MESSAGE, { vrf: 'default', neighbor: 'swp51' }],
  ['leaf01 10.0.0.2 (VRF red): BGP session: not established', { vrf: 'red', neighbor: '10.0.0.2' }],
])('finds the session of the condition "%s" of release 0.5.0', (message, session) => {
  expect(findBgpSession({ name: 'bgp', message })).toEqual(session)
})

test('a correction is marked before the summary', () => {
  const event = toCorrectionEvent(createAlert('old'), createAlert('leaf01: new'), 0)!
  expect(event.message).toMatch(/^ALERT 7: correction: leaf01: new; /)
  expect(event.alert!.isCorrection).toBe(true)
})

test('no alert replaces the event about lost changes, whatever its subject', () => {
  const after = JSON.stringify({ from: 0, reportedAt: 1000 })
  const lost = changeToEvent({ hostname: 'leaf01', table: 'agent', key: 'lost changes', after }, 0)
  expect(isReplacedByAlerts({ ...lost, subject: 'Agent leaf01 gap' })).toBe(false)
  expect(isReplacedByAlerts({ type: 'Agent', subject: 'Agent leaf01 lost changes' })).toBe(true)
})
