import { shortenFingerprint } from '../../base/text/net/fingerprint.ts'
import {
  nameListSchema,
  numberFactSchema,
  optionalField,
  safeNameSchema,
  safeTextSchema,
} from '../values/schemas.ts'
import { type CatalogValue, defineCatalog, defineMessage, fixedMessage, serverMessage } from './catalog.ts'

/** The reasons that a peer's report could not be fetched, or cannot be used. */
export const unreachableReasons = defineCatalog({
  'not-asked': fixedMessage('not contacted yet'),
  'no-answer': defineMessage(
    { server: safeNameSchema, ms: numberFactSchema },
    (f) => `cts-auth on ${f.server} did not respond within ${f.ms} ms`,
  ),
  'not-running': serverMessage((f) => `cts-auth on ${f.server} is not running`),
  'hung-up': serverMessage(
    (f) => `cts-auth on ${f.server} closed the connection; it is stopping or restarting`,
  ),
  'no-route': serverMessage((f) => `no route to ${f.server}`),
  'no-certificate': serverMessage((f) => `${f.server} presented no certificate`),
  'other-certificate': defineMessage(
    { server: safeNameSchema, pinned: safeNameSchema, shown: safeNameSchema },
    (f) =>
      `the certificate of ${f.server} has changed (expected ${f.pinned}, got ${f.shown}). If that server was reinstalled, verify the fingerprint on it (netq config ts show server ${f.server}), then run on another server: netq config ts trust server ${f.server} fingerprint ${shortenFingerprint(f.shown)}`,
  ),
  'member-identity': defineMessage({ server: safeNameSchema, member: optionalField(safeNameSchema) }, (f) =>
    f.member === f.server
      ? `another process already answers at ${f.server} with this server's identity, so this server is a clone. It takes no part in the cluster. To bring it in, give it its own NETQ_ADDRESS, restart it, and run netq config ts renew identity on it. If it replaces that process, stop that one and restart this server`
      : `${f.server} has the identity of ${f.member ? `the cluster member ${f.member}` : 'a cluster member'}: it is a clone of that server, or its address has changed. It takes no part in the cluster. To bring it in, run netq config ts renew identity on ${f.server}, then add it as a new server`,
  ),
  'not-a-member': defineMessage(
    { server: safeNameSchema, order: nameListSchema },
    (f) =>
      `${f.server} is not a member of the cluster ${f.order.join(' ')}; to add it, run netq config ts add server with its address there too`,
  ),
  'cluster-ended': serverMessage(
    (f) =>
      `${f.server} belonged to a cluster that was dissolved; to form a new one, run netq config ts add server there too`,
  ),
  'not-told': serverMessage(
    (f) => `its server list does not include ${f.server} yet; run netq config ts add server there too`,
  ),
  'needs-join-line': serverMessage(
    (f) =>
      `a join line is pending for ${f.server}, which therefore joins only with that line. To admit it without the line, read its fingerprint there (netq config ts show server ${f.server}), then run on the server that printed the line: netq config ts trust server ${f.server} fingerprint <fingerprint>`,
  ),
  'not-called-back': serverMessage(
    (f) =>
      `it has not yet reached ${f.server} on port 9001, which it must do to verify a server whose source address is translated (NAT)`,
  ),
  'release-too-old': defineMessage(
    { server: safeNameSchema, version: safeNameSchema },
    (f) =>
      `${f.server} runs netq ${f.version}, which is too old to work with this server. Upgrade it. From a release before 0.5.0, stop all three servers and upgrade them, or upgrade to 0.5.0 first`,
  ),
  /** A system or library error, verbatim. */
  failed: defineMessage({ problem: safeTextSchema }, (f) => f.problem),
  /** Verbatim text from a peer, whose code is of a later release. */
  said: defineMessage({ sentence: safeTextSchema }, (f) => f.sentence),
})

export type UnreachableReason = CatalogValue<typeof unreachableReasons>
