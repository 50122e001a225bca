import { expect, it } from 'vitest'
import { decodeServerReport, encodeServerReport } from '../../../../src/protocol/cluster/peer-report.ts'
import { MIN_PROTOCOL_VERSION } from '../../../../src/protocol/core/version.ts'
import { A, member } from '../../../support/server/model/reports.ts'

const decode = (fields: object) => decodeServerReport(A, { ...encodeServerReport(member(A)), ...fields })

it.each([
  ['0.5.0', MIN_PROTOCOL_VERSION],
  ['9.0.0', 99],
])('accepts the report of release %s', (version, protocol) => {
  expect(decode({ version, protocol, unknownField: true })).toEqual({
    report: member(A, { version, protocol }),
  })
})

it.each([
  ['0.1.0', undefined],
  ['0.4.0', 18],
  ['0.5.0-rc', MIN_PROTOCOL_VERSION - 1],
])('names release %s as too old, whatever its report lacks', (version, protocol) => {
  expect(decodeServerReport(A, { ip: A, version, protocol })).toEqual({
    unreachable: { code: 'release-too-old', facts: { server: A, version } },
  })
})

it('reads the throttled IPv6 clients from the field in which release 0.5.0 sends them', () => {
  const policed = { held: ['10.0.0.9', '2001:db8::9', '2001:db8::/64'] }
  expect(decode({ policed: { held: ['10.0.0.9'] }, policedWithIpv6: policed })).toMatchObject({
    report: { policed },
  })
})
