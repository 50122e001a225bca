import { shortenFingerprint } from '../../text/net/fingerprint.ts'
import {
  type CatalogValue,
  defineCatalog,
  fixedText,
  nameList,
  numberFact,
  safeName,
  safeText,
  template,
} from './catalog.ts'

/** Why a server has no report of another one. */
export const unreachableReasons = defineCatalog({
  'not-asked': fixedText('not asked yet'),
  'no-answer': template(
    { server: safeName, ms: numberFact },
    (f) => `cts-auth on ${f.server} did not answer in ${f.ms} ms`,
  ),
  'not-running': template({ server: safeName }, (f) => `cts-auth on ${f.server} is not running`),
  'hung-up': template({ server: safeName }, (f) => `cts-auth on ${f.server} hung up: it ends, or restarts`),
  'no-route': template({ server: safeName }, (f) => `there is no way to ${f.server}`),
  'no-certificate': template({ server: safeName }, (f) => `${f.server} showed no certificate`),
  'other-certificate': template(
    { server: safeName, pinned: safeName, shown: safeName },
    (f) =>
      `the certificate of ${f.server} is not the known one (${f.pinned}) but ${f.shown}; if it was reinstalled, compare this with what netq config ts show server ${f.server} says on it, and run on another server: netq config ts trust server ${f.server} fingerprint ${shortenFingerprint(f.shown)}`,
  ),
  'not-a-member': template(
    { server: safeName, order: nameList },
    (f) =>
      `${f.server} is not in the cluster of ${f.order.join(' ')}: to take it in, run netq config ts add server with it there too`,
  ),
  'cluster-ended': template(
    { server: safeName },
    (f) =>
      `the cluster that ${f.server} was in has ended; for a new one, run netq config ts add server there too`,
  ),
  'not-told': template(
    { server: safeName },
    (f) => `it was not told of ${f.server} yet: run netq config ts add server there too`,
  ),
  /** A fault that the operating system or the program has words for. */
  failed: template({ problem: safeText }, (f) => f.problem),
  /** The words of a server that sends no codes. */
  said: template({ sentence: safeText }, (f) => f.sentence),
})

export type UnreachableReason = CatalogValue<typeof unreachableReasons>
