import { expect, it } from 'vitest'
import { AlertPipeline } from '../../support/notifier/alert-pipeline.ts'
import { leafSpine } from '../query/trace/helpers.ts'

type States = Record<string, string>

function withSupplies(states: States) {
  const network = leafSpine()
  for (const [name, state] of Object.entries(states))
    network.put('sensors', 'leaf01', { type: 'psu', name, description: null, state, message: null })
  return network
}

/** Returns the open alerts after each state has lasted for a minute, with a failover after each. */
async function listOpenAlerts(first: States, ...later: States[]): Promise<string[]> {
  const pipeline = new AlertPipeline(withSupplies(first))
  pipeline.tables = [...pipeline.tables, 'sensors']
  for (const states of later) (await pipeline.report(withSupplies(states)).run(60)).failOver()
  const { alerts } = await pipeline.run(30)
  return alerts.flatMap(({ state, severity, summary }) =>
    state === 'resolved' ? [] : `${severity} ${summary}`,
  )
}

const BOTH = { PSU1: 'ok', PSU2: 'ok' }
const ONE = { PSU1: 'ok' }

it.for<[string, States[]]>([
  ['is pulled', [BOTH, ONE]],
  ['is unplugged, and then pulled', [BOTH, { ...ONE, PSU2: 'bad' }, ONE]],
  ['reads as absent before its row goes', [BOTH, { ...ONE, PSU2: 'absent' }, ONE]],
  ['stays away while the other gets a new number', [BOTH, ONE, { PSU7: 'ok' }]],
])('a power supply that %s is a warning', async ([, [first, ...later]]) => {
  expect(await listOpenAlerts(first!, ...later)).toEqual([expect.stringMatching(/^WARNING .* psu PSU2: /)])
})

it.for<[string, States[]]>([
  ['returns', [BOTH, ONE, BOTH]],
  ['gets a new number', [BOTH, { PSU7: 'ok', PSU8: 'ok' }]],
  ['returns with a new number', [BOTH, ONE, { ...ONE, PSU8: 'ok' }]],
  ['was never in its slot', [{ ...ONE, PSU2: 'absent' }, ONE]],
])('a power supply that %s has no alert', async ([, [first, ...later]]) => {
  expect(await listOpenAlerts(first!, ...later)).toEqual([])
})
