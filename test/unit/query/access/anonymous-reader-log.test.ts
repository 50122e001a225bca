import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { findClearTextLockouts, findReaderLockouts } from '../../../../src/access/api/harden.ts'
import {
  ANONYMOUS_READER_TTL_MS,
  MAX_ANONYMOUS_READERS,
} from '../../../../src/access/definitions/read-access.ts'
import { progressSteps } from '../../../../src/base/messages/progress.ts'
import { AnonymousReaderLog } from '../../../../src/query/access/anonymous-reader-log.ts'

let enrolled: Set<string>
let log: AnonymousReaderLog
beforeEach(() => {
  vi.useFakeTimers({ toFake: ['performance'] })
  enrolled = new Set()
  log = new AnonymousReaderLog({ isEnrolled: async ({ address }) => enrolled.has(address) })
})
afterEach(() => vi.useRealTimers())

const observe = (address: string) => log.observe({ address, node: undefined })

it('lists recent readers, except those that are enrolled by now', async () => {
  await observe('10.0.0.1')
  vi.advanceTimersByTime(ANONYMOUS_READER_TTL_MS)
  for (const address of ['10.0.0.2', '10.0.0.3', '10.0.0.2']) await observe(address)
  enrolled.add('10.0.0.3')
  vi.advanceTimersByTime(1000)
  expect(await log.list()).toEqual({
    observedMs: ANONYMOUS_READER_TTL_MS,
    isTruncated: false,
    readers: [{ address: '10.0.0.2', queries: 2, idleMs: 1000 }],
  })
})

it('is bounded, and says since when its list is complete', async () => {
  vi.advanceTimersByTime(60_000)
  await observe('10.0.0.1')
  vi.advanceTimersByTime(5000)
  for (let i = 0; i < MAX_ANONYMOUS_READERS; i++) await observe(`2001:db8::${i}`)
  const { readers, ...rest } = await log.list()
  expect(readers).toHaveLength(MAX_ANONYMOUS_READERS)
  expect(rest).toEqual({ observedMs: 5000, isTruncated: true })
})

it('the plan of harden sums up the servers, and names each one that cannot tell', () => {
  const anonymous = (observedMs: number, idleMs: number) => ({
    observedMs,
    isTruncated: false,
    readers: [{ address: '10.0.0.99', queries: 2, idleMs }],
  })
  const members = [
    { server: '10.0.0.5', clearText: ['10.0.0.12'], anonymous: anonymous(ANONYMOUS_READER_TTL_MS, 5000) },
    { server: '10.0.0.6', clearText: ['10.0.0.12'], anonymous: anonymous(60_000, 1000) },
    {
      server: '10.0.0.7',
      clearTextProblem: 'cts-auth is not running',
      anonymousProblem: 'cts-auth is not running',
    },
  ]
  const parts = [
    findReaderLockouts(members, Date.parse('2026-01-01T12:00:00Z')),
    findClearTextLockouts(members),
  ]
  expect(parts.flatMap(({ found, unknown }) => [...found, ...unknown]).map(progressSteps.format)).toEqual([
    'Locked out: 10.0.0.99 is not recognized as an enrolled node, and sent 4 queries without a token, the last at 2026-01-01T11:59:59Z.',
    'To keep such a client working, enroll it, or give it a token: netq add api-token <name>',
    'Unknown: 10.0.0.6 knows its readers only since 2026-01-01T11:59:00Z, when its netqd started.',
    'Unknown: 10.0.0.7 cannot list its anonymous readers: cts-auth is not running.',
    'Disconnected: 10.0.0.12 uses Redis in clear text. Agents that support TLS reconnect by themselves; other clients are locked out.',
    'Unknown: 10.0.0.7 cannot list its clear-text clients: cts-auth is not running.',
  ])
})
