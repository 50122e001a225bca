import { describe, expect, it } from 'vitest'
import {
  luaFunctionReplySchema,
  parseStoreProtocolVersion,
} from '../../../../src/base/protocol/redis-replies.ts'
import { PROTOCOL_VERSION, PROTOCOL_VERSIONS } from '../../../../src/base/protocol/version.ts'
import { encodeServerReport, serverReportSchema } from '../../../../src/cluster/definitions/peer-report.ts'
import { A, member } from '../../../support/server/model/reports.ts'

it('this build speaks the highest protocol version', () => {
  expect(PROTOCOL_VERSION).toBe(Math.max(...Object.values(PROTOCOL_VERSIONS)))
})

describe('the protocol version of a server', () => {
  const common = { ip: A, version: '0.1.0', fingerprint: 'AB', doing: 'its work', greets: [], voted: 0 }

  it.each([
    ['build f0105f5', {}, 1],
    ['build 4e69027', { ownAdmin: true }, 2],
    ['release 0.2.0', { ownAdmin: true, protocol: 3 }, 3],
    ['a later release', { protocol: 99, unknownField: true }, 99],
    ['a report with an invalid number', { ownAdmin: true, protocol: 'three' }, 2],
  ])('is read from %s', (_, fields, protocol) => {
    expect(serverReportSchema.parse({ ...common, ...fields }).protocol).toBe(protocol)
  })

  it('is sent together with the field that build 4e69027 reads', () => {
    expect(encodeServerReport(member(A))).toMatchObject({ protocol: PROTOCOL_VERSION, ownAdmin: true })
    expect(encodeServerReport(member(A, { protocol: PROTOCOL_VERSIONS.initial }))).not.toHaveProperty(
      'ownAdmin',
    )
  })
})

it.each([
  ['build f0105f5', [], 1],
  ['build 4e69027', ['push', ''], 2],
  ['build 4e69027 with an earlier cluster ID', ['push', '', '7'], 2],
  ['release 0.2.0', ['push', '', '', '3'], 3],
  ['a later release', ['', '', '', '99', 'more'], 99],
])('the protocol version of a store is read from the hello reply of %s', (_, rest, protocol) => {
  expect(parseStoreProtocolVersion(luaFunctionReplySchema.parse(['OK', '0', '', '', ...rest]))).toBe(protocol)
})
