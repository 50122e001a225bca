import { it } from 'vitest'
import { changeBlockers, waitReasons } from '../../../../src/model/messages/change-blockers.ts'
import { commandResults } from '../../../../src/model/messages/command-results.ts'
import { controllerReasons } from '../../../../src/model/messages/controller-reasons.ts'
import { apiErrors } from '../../../../src/model/messages/errors.ts'
import { healthReasons } from '../../../../src/model/messages/health-reasons.ts'
import { progressSteps } from '../../../../src/model/messages/progress.ts'
import { queryWarnings } from '../../../../src/model/messages/query-warnings.ts'
import { quotaReasons } from '../../../../src/model/messages/quota-reasons.ts'
import { securityFindings } from '../../../../src/model/messages/security-findings.ts'
import { serverStatuses } from '../../../../src/model/messages/server-status.ts'
import { unreachableReasons } from '../../../../src/model/messages/unreachable-reasons.ts'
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
