import { expect, it } from 'vitest'
import { changeBlockers, waitReasons } from '../../../../src/base/messages/change-blockers.ts'
import { commandResults } from '../../../../src/base/messages/command-results.ts'
import { controllerReasons } from '../../../../src/base/messages/controller-reasons.ts'
import { apiErrors } from '../../../../src/base/messages/errors.ts'
import { healthReasons } from '../../../../src/base/messages/health-reasons.ts'
import { progressSteps } from '../../../../src/base/messages/progress.ts'
import { queryWarnings } from '../../../../src/base/messages/query-warnings.ts'
import { quotaReasons } from '../../../../src/base/messages/quota-reasons.ts'
import { securityFindings } from '../../../../src/base/messages/security-findings.ts'
import { serverStatuses } from '../../../../src/base/messages/server-status.ts'
import { unreachableReasons } from '../../../../src/base/messages/unreachable-reasons.ts'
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
