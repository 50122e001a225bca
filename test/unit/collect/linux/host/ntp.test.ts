import { describe, expect, it } from 'vitest'
import { linuxNtpTable } from '../../../../../src/collect/linux/host/ntp.ts'
import { ntpTable } from '../../../../../src/tables/host/ntp.ts'
import { captured, handwritten, renderRows } from '../../../../support/tables/fixtures.ts'

const render = (output: string, args = {}) =>
  renderRows(ntpTable.shows[0]!, linuxNtpTable.parse([output]), args)
/** Captured from chronyd 4.3, once with a reachable server and once with an unreachable one. */
const synchronized = `chrony\n${captured('chrony-sync.txt')}`
const unsynchronized = `chrony\n${captured('chrony-unsync.txt')}`

const direct = (daemon: string, reply: object) =>
  `direct ${daemon}\n\n${JSON.stringify({ server: '192.0.2.1', stratum: 3, ...reply })}\n`

describe('show ntp', () => {
  it.each([
    ['chronyd in sync', synchronized, 'yes | 10.9.1.2 | 3 | chrony'],
    ['chronyd out of sync', unsynchronized, 'no | - | - | chrony'],
    ['chronyd stopped', 'chrony\n\n', 'no | - | - | chrony'],
    [
      'chronyd using the local clock',
      'chrony\n7F7F0101,127.127.1.1,10,1795458585.8,0.0,0.0,0.0,0.0,0.0,0.0,0.0,0.0,0.0,Normal\n',
      'no | - | - | chrony',
    ],
    ['ntpd', handwritten('ntpq.txt'), 'yes | 192.0.2.11 | 2 | ntp'],
    ['ntpd without a peer yet', handwritten('ntpq.txt').replace('*', ' '), 'no | - | - | ntp'],
    ['ntpd in a VRF', direct('ntp mgmt', { refid: 'GPS', reach: 1 }), 'yes | 192.0.2.1 | 3 | ntp'],
    ['ntpd in a VRF without a peer', direct('ntp mgmt', { server: null }), 'no | - | - | ntp'],
    ['ntpd in a VRF that lost its peer', direct('ntp mgmt', { reach: 0 }), 'no | - | - | ntp'],
    ['ntpd in a VRF on the local clock', direct('ntp mgmt', { refid: 'LOCL' }), 'no | - | - | ntp'],
    ['chronyd in a VRF', direct('chrony mgmt', { ageSeconds: 60 }), 'yes | 192.0.2.1 | 3 | chrony'],
    ['chronyd in a VRF, set long ago', direct('chrony mgmt', { ageSeconds: 9000 }), 'no | - | - | chrony'],
    ['ntpd in a VRF without a response', 'direct ntp mgmt\n\n', 'unknown | - | - | ntp'],
    ['chronyd without a response', 'direct chrony\n\n', 'unknown | - | - | chrony'],
    ['ntpd without servers', "ntp\nNo association ID's returned\n", 'no | - | - | ntp'],
    ['ntpd stopped', 'ntp\n', 'no | - | - | ntp'],
    [
      'timesyncd',
      'timesyncd\nSynchronized ServerAddress=192.0.2.10\nNTPMessage={ Leap=0, Version=4, Mode=4, Stratum=2 }\n',
      'yes | 192.0.2.10 | 3 | timesyncd',
    ],
    ['timesyncd not synchronized yet', 'timesyncd\nServerAddress=192.0.2.10\n', 'no | - | - | timesyncd'],
  ])('%s', (_, output, line) => {
    expect(render(output)).toEqual([line])
  })

  it('filters by sync state', () => {
    expect(render(synchronized, { 'in-sync': true })).toHaveLength(1)
    expect(render(synchronized, { 'out-of-sync': true })).toEqual([])
    expect(render(unsynchronized, { 'out-of-sync': true })).toHaveLength(1)
    for (const state of ['in-sync', 'out-of-sync'])
      expect(render('direct ntp\n', { [state]: true })).toEqual([])
  })
})

describe('NTP', () => {
  it('returns no rows if no time daemon is installed', () => {
    expect(linuxNtpTable.parse(['none\n'])).toEqual([])
  })

  it('ignores changing offsets', () => {
    const later = synchronized.replace(/-?0\.0\d+/g, '0.5')
    expect(later).not.toBe(synchronized)
    expect(linuxNtpTable.parse([later])).toEqual(linuxNtpTable.parse([synchronized]))
  })

  it('throws on unexpected output', () => {
    for (const wrong of ['', 'sundial\n', 'chrony\nwhat?\n', 'ntp\nwhat?\n'])
      expect(() => linuxNtpTable.parse([wrong])).toThrow(/^cannot parse the output of the script "ntp": .+$/)
  })
})
