import { expect, test } from 'vitest'
import type { SiteStatus } from '../../../src/protocol/values/site-failures.ts'
import { summarizeSites } from '../../../web/pages/sites/site-summary.ts'

const checks = [{ check: 'bgp', verdict: 'passed', judged: 1, failed: 0, unknown: 0 }]
const result = { evaluation: { time: 0, current: true, problems: [], checks } }
const toStatus = (site: string, state: SiteStatus['state'] = 'answered'): SiteStatus => ({
  ...{ site, state, local: false, server: '10.0.0.5' },
  ...(state === 'answered' ? { result } : { problem: 'timed out' }),
})
const agents = ['a', 'b'].map((site) => ({ site, hostname: 'leaf01', status: 'Fresh' }))
const agentsPoll = { data: { agents, sites: [toStatus('a'), toStatus('b')] }, ageMs: 0 }
const toLevels = (changes: object, ageMs = 0) =>
  summarizeSites(agentsPoll, { data: { alerts: [], sites: agentsPoll.data.sites, ...changes }, ageMs }).map(
    ({ level }) => level,
  )

test('a site is good only while both of its answers are current and show no fault', () => {
  expect(toLevels({})).toEqual(['good', 'good'])
  expect(toLevels({}, 60_000)).toEqual(['unknown', 'unknown'])
  expect(toLevels({ sites: [toStatus('a'), toStatus('b', 'unreachable')] })).toEqual(['good', 'unknown'])
  expect(toLevels({ sites: [toStatus('a')] })).toEqual(['good', 'unknown'])
})

test("a site's warnings and malformed rows affect only its own tile", () => {
  const notes = [{ code: 'stale', facts: { site: 'a' }, sentence: 'a: STALE' }]
  expect(toLevels({ notes })).toEqual(['unknown', 'good'])
  expect(toLevels({ alerts: [{ site: 'b', state: 'firing' }] })).toEqual(['good', 'unknown'])
})
