import { type CatalogValue, defineCatalog, fixedText, safeName, safeText, template } from './catalog.ts'
import { controllerReasons } from './controller-reasons.ts'
import { unreachableReasons } from './unreachable.ts'

/** What a change that was asked for waits for, or what is done for it now; without a full stop. */
export const waitReasons = defineCatalog({
  'change-before': fixedText('waiting for the previous change'),
  'no-master': fixedText('waiting for a master to be elected'),
  'not-looked': template({ server: safeName }, (f) => `${f.server} has not processed the change yet`),
  /** What the master, which makes the changes, does or waits for. */
  doing: template(
    { server: safeName, reason: controllerReasons.schema },
    (f) => `${f.server}: ${controllerReasons.format(f.reason)}`,
  ),
})

export type WaitReason = CatalogValue<typeof waitReasons>

/**
 * What keeps a change of the servers from beginning now; a change that has begun only waits for the same.
 * Without a full stop.
 */
export const changeBlockers = defineCatalog({
  /** `change`: as the operator typed it. */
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
  'never-asked': template(
    { server: safeName },
    (f) => `${f.server} cannot become the master: it has not been contacted yet`,
  ),
  'not-online': template(
    { server: safeName },
    (f) => `${f.server} cannot become the master: it is not an online replica`,
  ),
  'no-quorum': fixedText('Cannot switch the master: the Sentinels have no quorum'),
})

export type ChangeBlocker = CatalogValue<typeof changeBlockers>
