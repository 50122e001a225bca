import { shortenFingerprint } from '../../text/net/fingerprint.ts'
import { nameList, numberFact, safeName, safeText } from '../schemas.ts'
import { type CatalogValue, defineCatalog, fixedText, serverText, template } from './catalog.ts'

/** The reasons that a peer's report could not be fetched. */
export const unreachableReasons = defineCatalog({
  'not-asked': fixedText('not contacted yet'),
  'no-answer': template(
    { server: safeName, ms: numberFact },
    (f) => `cts-auth on ${f.server} did not respond within ${f.ms} ms`,
  ),
  'not-running': serverText((f) => `cts-auth on ${f.server} is not running`),
  'hung-up': serverText((f) => `cts-auth on ${f.server} closed the connection; it is stopping or restarting`),
  'no-route': serverText((f) => `no route to ${f.server}`),
  'no-certificate': serverText((f) => `${f.server} presented no certificate`),
  'other-certificate': template(
    { server: safeName, pinned: safeName, shown: safeName },
    (f) =>
      `the certificate of ${f.server} has changed (expected ${f.pinned}, got ${f.shown}). If that server was reinstalled, verify the fingerprint on it (netq config ts show server ${f.server}), then run on another server: netq config ts trust server ${f.server} fingerprint ${shortenFingerprint(f.shown)}`,
  ),
  'not-a-member': template(
    { server: safeName, order: nameList },
    (f) =>
      `${f.server} is not a member of the cluster ${f.order.join(' ')}; to add it, run netq config ts add server with its address there too`,
  ),
  'cluster-ended': serverText(
    (f) =>
      `${f.server} belonged to a cluster that was dissolved; to form a new one, run netq config ts add server there too`,
  ),
  'not-told': serverText(
    (f) => `its server list does not include ${f.server} yet; run netq config ts add server there too`,
  ),
  /** A system or library error, verbatim. */
  failed: template({ problem: safeText }, (f) => f.problem),
  /** Verbatim text from a peer that sends no codes. */
  said: template({ sentence: safeText }, (f) => f.sentence),
})

export type UnreachableReason = CatalogValue<typeof unreachableReasons>
