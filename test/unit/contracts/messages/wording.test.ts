import { it } from 'vitest'
import { changeBlockers, waitReasons } from '../../../../src/contracts/messages/change-blockers.ts'
import { commandResults } from '../../../../src/contracts/messages/command-results.ts'
import { controllerReasons } from '../../../../src/contracts/messages/controller-reasons.ts'
import { apiErrors } from '../../../../src/contracts/messages/errors.ts'
import { healthReasons } from '../../../../src/contracts/messages/health-reasons.ts'
import { progressSteps } from '../../../../src/contracts/messages/progress.ts'
import { queryWarnings } from '../../../../src/contracts/messages/query-warnings.ts'
import { quotaReasons } from '../../../../src/contracts/messages/quota-reasons.ts'
import { securityFindings } from '../../../../src/contracts/messages/security-findings.ts'
import { serverStatuses } from '../../../../src/contracts/messages/server-status.ts'
import { unreachableReasons } from '../../../../src/contracts/messages/unreachable-reasons.ts'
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
