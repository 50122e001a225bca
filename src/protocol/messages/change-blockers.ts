import { engineConflictSchema, formatEngineConflict } from '../values/engine.ts'
import { safeNameSchema, safeTextSchema } from '../values/schemas.ts'
import { type CatalogValue, defineCatalog, defineMessage, fixedMessage, serverMessage } from './catalog.ts'
import { controllerReasons } from './controller-reasons.ts'
import { unreachableReasons } from './unreachable-reasons.ts'

/** The current step of a pending change. Messages have no final period. */
export const waitReasons = defineCatalog({
  'change-before': fixedMessage('waiting for the previous change'),
  'no-master': fixedMessage('waiting for a master to be elected'),
  'not-looked': serverMessage((f) => `${f.server} has not processed the change yet`),
  /** The latest decision of the master, which applies the changes. */
  doing: defineMessage(
    { server: safeNameSchema, reason: controllerReasons.schema },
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
  'change-before': defineMessage(
    { change: safeTextSchema, server: safeNameSchema, waitsFor: waitReasons.schema },
    (f) =>
      `Another change is pending (${f.change}, requested on ${f.server}): ${waitReasons.format(f.waitsFor)}. To cancel it: netq config ts cancel`,
  ),
  'no-master': fixedMessage('The cluster has no master'),
  'asker-left': fixedMessage('The client disconnected before the change could start'),
  'no-report': defineMessage(
    { server: safeNameSchema, why: unreachableReasons.schema },
    (f) => `${f.server} cannot become the master: ${unreachableReasons.format(f.why)}`,
  ),
  'cannot-join': defineMessage({ why: unreachableReasons.schema }, (f) => unreachableReasons.format(f.why)),
  'in-use': defineMessage({ reason: controllerReasons.schema }, (f) => controllerReasons.format(f.reason)),
  'never-asked': serverMessage((f) => `${f.server} cannot become the master: it has not been contacted yet`),
  'not-online': serverMessage((f) => `${f.server} cannot become the master: it is not an online replica`),
  'engine-incompatible': defineMessage(
    engineConflictSchema.shape,
    (f) =>
      `${f.master} cannot become the master until another server has its Redis version: ${formatEngineConflict(f)}`,
  ),
  'no-quorum': fixedMessage('Cannot switch the master: the Sentinels have no quorum'),
})

export type ChangeBlocker = CatalogValue<typeof changeBlockers>
