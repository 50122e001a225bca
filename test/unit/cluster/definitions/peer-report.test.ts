import { expect, it } from 'vitest'
import { encodeServerReport, serverReportSchema } from '../../../../src/cluster/definitions/peer-report.ts'
import { configuredServer } from '../../../support/server/model/reports.ts'

it('keeps throttled IPv6 clients out of the field that older versions validate as IPv4', () => {
  const policed = { held: ['10.0.0.9', '2001:db8::9', '2001:db8::/64'] }
  const encoded = encodeServerReport({ ...configuredServer('10.0.0.5', ['10.0.0.5']), policed })
  expect(encoded).toMatchObject({ policed: { held: ['10.0.0.9'] } })
  expect(serverReportSchema.parse(encoded).policed).toEqual(policed)
})
