import { shortenFingerprint } from '../../text/net/fingerprint.ts'
import { amount, kind, name, names, plain, text, type Value, vocabulary } from './catalog.ts'

/** Why a server has no report of another one. */
export const unreachable = vocabulary({
  'not-asked': plain('not asked yet'),
  'no-answer': kind(
    { server: name, ms: amount },
    (f) => `cts-auth on ${f.server} did not answer in ${f.ms} ms`,
  ),
  'not-running': kind({ server: name }, (f) => `cts-auth on ${f.server} is not running`),
  'hung-up': kind({ server: name }, (f) => `cts-auth on ${f.server} hung up: it ends, or restarts`),
  'no-route': kind({ server: name }, (f) => `there is no way to ${f.server}`),
  'no-certificate': kind({ server: name }, (f) => `${f.server} showed no certificate`),
  'other-certificate': kind(
    { server: name, pinned: name, shown: name },
    (f) =>
      `the certificate of ${f.server} is not the known one (${f.pinned}) but ${f.shown}; if it was reinstalled, compare this with what netq config ts show server ${f.server} says on it, and run on another server: netq config ts trust server ${f.server} fingerprint ${shortenFingerprint(f.shown)}`,
  ),
  'not-a-member': kind(
    { server: name, order: names },
    (f) =>
      `${f.server} is not in the cluster of ${f.order.join(' ')}: to take it in, run netq config ts add server with it there too`,
  ),
  'cluster-ended': kind(
    { server: name },
    (f) =>
      `the cluster that ${f.server} was in has ended; for a new one, run netq config ts add server there too`,
  ),
  'not-told': kind(
    { server: name },
    (f) => `it was not told of ${f.server} yet: run netq config ts add server there too`,
  ),
  /** A fault that the operating system or the program has words for. */
  failed: kind({ problem: text }, (f) => f.problem),
  /** The words of a server that sends no codes. */
  said: kind({ sentence: text }, (f) => f.sentence),
})

export type Unreachable = Value<typeof unreachable>
