import { safeName, safeText } from '../schemas.ts'
import { type CatalogValue, defineCatalog, fixedText, serverText, template } from './catalog.ts'
import { controllerReasons } from './controller-reasons.ts'
import { unreachableReasons } from './unreachable.ts'

/** The current step of a pending change. Messages have no final period. */
export const waitReasons = defineCatalog({
  'change-before': fixedText('waiting for the previous change'),
  'no-master': fixedText('waiting for a master to be elected'),
  'not-looked': serverText((f) => `${f.server} has not processed the change yet`),
  /** The latest decision of the master, which applies the changes. */
  doing: template(
    { server: safeName, reason: controllerReasons.schema },
    (f) => `${f.server}: ${controllerReasons.format(f.reason)}`,
  ),
})

export type WaitReason = CatalogValue<typeof waitReasons>

/**
 * Conditions that prevent a cluster change from starting. A change that has started waits for them to clear
 * instead. Messages have no final period.
 */
export const changeBlockers = defineCatalog({
  /** `change` is the command that the operator typed. */
  'change-before': template(
    { change: safeText, server: safeName, waitsFor: waitReasons.schema },
    (f) =>
      `Another change is pending (${f.change}, requested on ${f.server}): ${waitReasons.format(f.waitsFor)}. To cancel it: netq config ts cancel`,
  ),
  'no-master': fixedText('The cluster has no master'),
  'asker-left': fixedText('The client disconnected before the change could start'),
  'no-report': template(
    { server: safeName, why: unreachableReasons.schema },
    (f) => `${f.server} cannot become the master: ${unreachableReasons.format(f.why)}`,
  ),
  'never-asked': serverText((f) => `${f.server} cannot become the master: it has not been contacted yet`),
  'not-online': serverText((f) => `${f.server} cannot become the master: it is not an online replica`),
  'no-quorum': fixedText('Cannot switch the master: the Sentinels have no quorum'),
})

export type ChangeBlocker = CatalogValue<typeof changeBlockers>
