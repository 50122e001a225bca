import { type CatalogValue, defineCatalog, fixedText, safeName, safeText, template } from './catalog.ts'
import { unreachableReasons } from './unreachable.ts'
import { waitReasons } from './wait-reasons.ts'

/**
 * What keeps a change of the servers from beginning now; a change that has begun only waits for the same.
 * Without a full stop.
 */
export const changeBlockers = defineCatalog({
  /** `change`: as the operator typed it. */
  'change-before': template(
    { change: safeText, server: safeName, waitsFor: waitReasons.schema },
    (f) =>
      `${f.change} was asked for on ${f.server} before. It waits (${waitReasons.format(f.waitsFor)}); take it back with: netq config ts cancel`,
  ),
  'no-master': fixedText('No server is the master now'),
  'asker-left': fixedText('Whoever typed this does not wait for it any more'),
  'no-report': template(
    { server: safeName, why: unreachableReasons.schema },
    (f) => `${f.server} cannot be the master: ${unreachableReasons.format(f.why)}`,
  ),
  'never-asked': template(
    { server: safeName },
    (f) => `${f.server} cannot be the master: it was not asked yet`,
  ),
  'not-online': template(
    { server: safeName },
    (f) => `${f.server} is not a replica that is online, so it cannot be the master`,
  ),
  'no-quorum': fixedText('The Sentinels have no quorum, so the master cannot be changed'),
})

export type ChangeBlocker = CatalogValue<typeof changeBlockers>
