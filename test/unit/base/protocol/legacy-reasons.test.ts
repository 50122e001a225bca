import { describe, expect, it } from 'vitest'
import { type ControllerReason, controllerReasons } from '../../../../src/base/messages/controller-reasons.ts'
import { unreachableReasons } from '../../../../src/base/messages/unreachable-reasons.ts'
import { encodeServerReport, serverReportSchema } from '../../../../src/cluster/definitions/peer-report.ts'
import { A, B, C, member } from '../../../support/server/model/reports.ts'

describe('a reason from build f0105f5', () => {
  const decode = (doing: string) =>
    serverReportSchema.parse({ ip: A, version: '0.1.0', fingerprint: 'AB', greets: [], voted: 0, doing })
      .doing

  it.each([
    ['this server is the master', 'idle'],
    ['a single server, and in order', 'alone'],
    ['a backup is being restored: what this server holds is put aside first', 'putting-aside'],
    ['The change was not possible within an hour and is given up', 'given-up'],
  ])('is mapped to its code: %s', (text, code) => {
    expect(decode(text)).toEqual({ code, facts: {} })
  })

  it('keeps its text if it has facts', () => {
    expect(decode(`a replica of ${B}`)).toEqual({ code: 'said', facts: { sentence: `a replica of ${B}` } })
  })
})

// The patterns are those with which that build follows a cluster change and a restore.
describe('the text that build f0105f5 matches', () => {
  const encode = (doing: ControllerReason) =>
    (encodeServerReport(member(A, { doing })) as { doing: string }).doing
  const { create } = controllerReasons

  it('identifies an idle master', () => {
    expect(encode(create('idle'))).toBe('this server is the master')
  })

  it.each([
    create('waiting-for-operator', { server: C, order: [A, B, C] }),
    ...[
      unreachableReasons.create('not-told', { server: A }),
      unreachableReasons.create('cluster-ended', { server: A }),
      unreachableReasons.create('not-a-member', { server: A, order: [B, C] }),
    ].map((why) => create('waiting-for-server', { server: C, why })),
  ])('names the server that still needs add server: %j', (reason) => {
    expect(/^waiting for (\S+): .* there too/.exec(encode(reason))?.[1]).toBe(C)
  })

  it('identifies a first server without the data', () => {
    expect(encode(create('data-elsewhere', { server: B, self: A }))).toMatch(/holds data and/)
  })

  it('identifies a certificate mismatch', () => {
    const why = unreachableReasons.create('other-certificate', { server: A, pinned: 'AB', shown: 'CD' })
    expect(unreachableReasons.format(why)).toMatch(/certificate/)
  })

  it.each([
    create('fencing', { name: 'backup.gz' }),
    create('putting-aside'),
    create('waiting-for-aside', { servers: [B, C] }),
    create('swapping', { name: 'backup.gz' }),
  ])('identifies the restore step $code', (reason) => {
    expect(encode(reason)).toMatch(/put aside|agents wait|takes the place/)
  })
})
