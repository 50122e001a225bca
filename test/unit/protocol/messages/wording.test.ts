import { expect, it } from 'vitest'
import { securityFindings } from '../../../../src/admin/access/security-findings.ts'
import { changeBlockers, waitReasons } from '../../../../src/protocol/messages/change-blockers.ts'
import { commandResults } from '../../../../src/protocol/messages/command-results.ts'
import { controllerReasons } from '../../../../src/protocol/messages/controller-reasons.ts'
import { apiErrors } from '../../../../src/protocol/messages/errors.ts'
import { healthReasons } from '../../../../src/protocol/messages/health-reasons.ts'
import { progressSteps } from '../../../../src/protocol/messages/progress.ts'
import { queryWarnings } from '../../../../src/protocol/messages/query-warnings.ts'
import { quotaReasons } from '../../../../src/protocol/messages/quota-reasons.ts'
import { serverStatuses } from '../../../../src/protocol/messages/server-status.ts'
import { unreachableReasons } from '../../../../src/protocol/messages/unreachable-reasons.ts'
import { expectCatalogWording } from '../../../support/catalog-wording.ts'

const CATALOGS = {
  blockers: changeBlockers,
  'controller-reasons': controllerReasons,
  errors: apiErrors,
  'health-reasons': healthReasons,
  progress: progressSteps,
  'quota-reasons': quotaReasons,
  results: commandResults,
  'security-findings': securityFindings,
  'server-status': serverStatuses,
  unreachable: unreachableReasons,
  'wait-reasons': waitReasons,
  warnings: queryWarnings,
}

it.each(Object.entries(CATALOGS))('the %s catalog matches its wording snapshot', (name, catalog) =>
  expectCatalogWording(catalog, `wording/${name}.txt`),
)

it('adds no period to a reason that was truncated', () => {
  const hosts = [{ hostname: 'leaf01', seconds: 5, read: true }]
  const warning = queryWarnings.create('unreadable', { table: 'bgp', why: 'No such file...', hosts, more: 0 })
  expect(queryWarnings.format(warning)).toContain(': No such file... Rows')
})
