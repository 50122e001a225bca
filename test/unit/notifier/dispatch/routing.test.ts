import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { type Event, SEVERITIES } from '../../../../src/notifier/channel.ts'
import { type NotifierSettings, parseNotifierSections } from '../../../../src/notifier/config/parse.ts'
import { explainRouting, routeEvent } from '../../../../src/notifier/dispatch/routing.ts'
import { notification } from '../../../support/notifier/receiver.ts'
import { countRuns } from '../../../support/thorough.ts'

const integrations = `
notifier-integrations:
- {name: chat, type: slack, webhook: "https://x/"}
- {name: pd, type: pagerduty, severity: ERROR, api_integration_key: k}
`
const parseSettings = async (text: string) =>
  (await parseNotifierSections(integrations + text, 'netq.yml')).settings
const withFilters = (...filters: string[]) =>
  parseSettings(`notifier-filters:\n${filters.map((filter) => `- {${filter}}\n`).join('')}`)

const bgp: Partial<Event> = {
  hostname: 'leaf-01',
  type: 'BgpSession',
  severity: 'WARNING',
  message: 'BGP: leaf-01 swp51: session state changed from established to failed',
  subject: 'BgpSession leaf-01 swp51',
}
const routed = (event: Partial<Event>, settings: NotifierSettings) =>
  [...routeEvent(notification(0, event).event, settings)].map(
    ([name, { filter, silenced }]) => `${name} by ${filter}${silenced ? ', silenced' : ''}`,
  )

describe('routeEvent', () => {
  const rest = 'name: default, output: [ALL]'
  it.each<[what: string, filters: string[], event: Partial<Event>, routes: string[]]>([
    ['skips receivers with a higher minimum severity', [rest], bgp, ['syslog by default', 'chat by default']],
    [
      'routes a critical event to all receivers',
      [rest],
      { severity: 'CRITICAL' },
      ['syslog by default', 'chat by default', 'pd by default'],
    ],
    ['routes a step of a planned change to syslog only', [rest], { isPlanned: true }, ['syslog by default']],
    ['routes to syslog only if the output is empty', ['name: quiet', rest], bgp, ['syslog by quiet']],
    [
      'routes to syslog only if it is the named output',
      ['name: quiet, output: [syslog]'],
      bgp,
      ['syslog by quiet'],
    ],
    ['drops the event for None', ['name: drop, rule: {hostname: "leaf-.*"}, output: [None]', rest], bgp, []],
    ['accepts None in lowercase', ['name: drop, output: [none]'], bgp, []],
    [
      'skips a filter that does not match',
      ['name: drop, rule: {hostname: "spine-.*"}, output: [None]', rest],
      bgp,
      ['syslog by default', 'chat by default'],
    ],
    [
      'routes to the listed outputs and syslog',
      ['name: a, output: [chat]', rest],
      bgp,
      ['syslog by a', 'chat by a'],
    ],
    [
      'continues after a non-terminating filter and routes to each output once',
      ['name: a, output: [chat], terminate_on_match: False', rest],
      { severity: 'ERROR' },
      ['syslog by a', 'chat by a', 'pd by default'],
    ],
    [
      'keeps earlier routes when a later filter drops the event',
      ['name: a, output: [chat], terminate_on_match: False', 'name: drop, output: [None]', rest],
      bgp,
      ['syslog by a', 'chat by a'],
    ],
    ['drops the event if no filter matches', ['name: a, rule: {type: Link}, output: [ALL]'], bgp, []],
    [
      'requires all keys of a rule to match',
      ['name: a, rule: {type: BgpSession, hostname: spine}, output: [ALL]'],
      bgp,
      [],
    ],
    ['matches the whole value', ['name: a, rule: {hostname: leaf-0}'], bgp, []],
    ['matches case-sensitively', ['name: a, rule: {type: bgp}'], bgp, []],
    ['matches hostnames case-insensitively', ['name: a, rule: {hostname: LEAF-01}'], bgp, ['syslog by a']],
    ['supports (?i)', ['name: a, rule: {hostname: (?i)LEAF-01}'], bgp, ['syslog by a']],
    ['matches the interface', ['name: a, rule: {type: BgpSession, ifname: swp51}'], bgp, ['syslog by a']],
    ['matches the whole interface name', ['name: a, rule: {ifname: swp5}'], bgp, []],
    ['matches the message', ['name: a, rule: {message: ".*established to failed"}'], bgp, ['syslog by a']],
    ['treats a severity name as a minimum', ['name: a, rule: {severity: warning}'], bgp, ['syslog by a']],
    ['does not match a lower severity', ['name: a, rule: {severity: ERROR}'], bgp, []],
    ['matches a severity pattern', ['name: a, rule: {severity: "WARNING|CRITICAL"}'], bgp, ['syslog by a']],
    [
      'routes a recovery to incident trackers regardless of severity',
      [rest],
      { severity: 'INFO', recovers: true },
      ['syslog by default', 'chat by default', 'pd by default'],
    ],
    ['matches one exact severity', ['name: a, rule: {severity: (INFO)}'], bgp, []],
  ])('%s', async (_what, filters, event, routes) => {
    expect(routed(event, await withFilters(...filters))).toEqual(routes)
  })

  it('routes to the syslog server whenever it routes to syslog', async () => {
    const settings = await parseSettings('netq-notifier: {syslog_server: "udp://127.0.0.1:514"}')
    expect(routed(bgp, settings)).toEqual([
      'syslog by default',
      'syslog-server by default',
      'chat by default',
    ])
  })

  it('silences matching events until the end time', async () => {
    const settings = await parseSettings(
      'notifier-silences: [{name: works, rule: {hostname: leaf-01}, until: 2026-11-23T18:00:00Z}]',
    )
    const end = Date.UTC(2026, 10, 23, 18)
    expect(routed({ ...bgp, time: end - 1 }, settings)).toEqual([
      'syslog by default, silenced',
      'chat by default, silenced',
    ])
    expect(routed({ ...bgp, time: end }, settings)).toEqual(['syslog by default', 'chat by default'])
    expect(routed({ ...bgp, hostname: 'leaf-02', time: end - 1 }, settings)).not.toContain(
      'syslog by default, silenced',
    )
  })
})

describe('explainRouting', () => {
  it('explains each filter and lists the receivers', async () => {
    const settings = await withFilters(
      'name: drop, rule: {hostname: "spine-.*"}, output: [None]',
      'name: bgp, rule: {type: Alert}, output: [chat], terminate_on_match: False',
      'name: bad, rule: {severity: CRITICAL}, output: [pd]',
      'name: default, output: [ALL]',
      'name: late, output: [ALL]',
    )
    const { lines, ...forPrograms } = explainRouting(
      notification(0, { ...bgp, type: 'Alert' }).event,
      settings,
    )
    expect(lines).toEqual([
      'Event: Alert on leaf-01, WARNING: BGP: leaf-01 swp51: session state changed from established to failed',
      'Filter drop: no match (hostname "leaf-01" does not match spine-.*)',
      'Filter bgp: matches (type), output chat; matching continues',
      'Filter bad: no match (severity WARNING is below CRITICAL)',
      'Filter default: matches (empty rule), output ALL',
      '  not sent to pd: WARNING is below its minimum severity ERROR',
      'Filter late: skipped (matching stopped at default)',
      'Sent to: syslog, chat',
    ])
    expect(forPrograms).toEqual({ sentTo: ['syslog', 'chat'], silence: null })
  })

  it('reports that no filter matches, and the active silence', async () => {
    const settings = await parseSettings(
      'notifier-filters: [{name: a, rule: {type: Link}}]\nnotifier-silences: [{name: works, until: 2099-01-01T00:00:00Z}]',
    )
    const { lines, ...forPrograms } = explainRouting(notification(0, bgp).event, settings)
    expect(lines.slice(1)).toEqual([
      'Filter a: no match (type "BgpSession" does not match Link)',
      'No filter matches',
      'Sent to: nowhere, silenced by works (would be sent to: nowhere)',
    ])
    expect(forPrograms).toEqual({ sentTo: [], silence: 'works' })
  })
})

describe('arbitrary events', () => {
  it('never throw and are routed to known receivers', async () => {
    const settings = await withFilters(
      'name: a, rule: {message: "(a|b)*c?.*", ifname: "[^x]*"}, output: [chat], terminate_on_match: False',
      'name: b, rule: {severity: "E.*", hostname: "(?i)leaf\\\\\\\\d+"}, output: [pd]',
      'name: default, output: [ALL]',
    )
    const anything = fc.record({
      id: fc.string({ unit: 'binary' }),
      time: fc.double(),
      hostname: fc.string({ unit: 'binary' }),
      type: fc.string({ unit: 'binary' }),
      severity: fc.oneof(fc.constantFrom(...SEVERITIES), fc.string() as fc.Arbitrary<never>),
      message: fc.string({ unit: 'binary', maxLength: 200 }),
      subject: fc.string({ unit: 'binary' }),
      recovers: fc.boolean(),
    })
    fc.assert(
      fc.property(anything, (event) => {
        const names = [...routeEvent(event, settings, true).keys()]
        expect(names[0]).toBe('syslog')
        expect(explainRouting(event, settings).lines.at(-1)).toBe(`Sent to: ${names.join(', ')}`)
      }),
      { numRuns: countRuns(500) },
    )
  })

  it('are matched in linear time, even by a catastrophic pattern', async () => {
    const settings = await withFilters('name: a, rule: {message: "(a+)+$"}')
    const message = `${'a'.repeat(20_000)}b`
    const start = performance.now()
    expect(routed({ message }, settings)).toEqual([])
    // A backtracking engine needs 2^20000 steps. This takes 10 ms, so the limit leaves room for load.
    expect(performance.now() - start).toBeLessThan(2000)
  })
})
