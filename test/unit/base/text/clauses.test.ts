import { expect, test } from 'vitest'
import { shortenAtClause, splitAtClause } from '../../../../src/base/text/format/clauses.ts'

test.each([
  ['leaf01 swp1 is down', 'leaf01 swp1 is down', ''],
  ['leaf01 appears to be down: 4 neighbors lost it', 'leaf01 appears to be down', '4 neighbors lost it'],
  [
    'FRR reports no VNIs, so zebra is down or misconfigured',
    'FRR reports no VNIs',
    'so zebra is down or misconfigured',
  ],
  ['r1 drops the packets (rule: a; b) of r2 and r3', undefined, undefined],
  ['a.example.net VNI 10 (VRF red): EVPN: not advertised', undefined, undefined],
  ['BGP: leaf01 swp51: the session state changed to failed', undefined, undefined],
  ['the route is missing on leaf01, leaf02, leaf03 and leaf04', undefined, undefined],
])('splits `%s` only between clauses', (text, head, rest) => {
  expect(splitAtClause(text, 40)).toEqual(head && { head, rest })
})

test.each([
  [
    'r1 lost its neighbor: state: Up -> Down, address: 10.0.0.1 -> none',
    'r1 lost its neighbor: state: Up -> Down, and more',
  ],
  ['leaf01 swp1 is down: the peer has been shut down by an operator', 'leaf01 swp1 is down, and more'],
  ['x'.repeat(60), `${'x'.repeat(47)}...`],
  ['a\nb', 'a?b'],
])('shortens `%s`', (text, expected) => {
  expect(shortenAtClause(text, 50)).toBe(expected)
})
