import { z } from 'zod'
import { type ControllerReason, controllerReasons } from '../../base/messages/controller-reasons.ts'
import { idSchema, optionalField, safeTextSchema, uncheckedField } from '../../base/messages/schemas.ts'
import { formatLegacyReason, parseLegacyReason } from '../../base/protocol/legacy-reasons.ts'
import { PROTOCOL_VERSIONS, resolveProtocolVersion } from '../../base/protocol/version.ts'
import {
  membershipSchema,
  type ProposalRejection,
  reportFieldsSchema,
  type ServerReport,
} from './server-report.ts'

/**
 * The wire format of a server report (cluster/definitions/server-report.ts), compatible with other versions.
 */

/** Decodes a reason, falling back to its text if the peer sent no code or an unknown one. */
function decodeReason({ sentence, reason }: { sentence: string; reason?: unknown }): ControllerReason {
  return controllerReasons.schema.safeParse(reason).data ?? parseLegacyReason(sentence)
}

/** A server sends at most the list of its current cluster and that of a cluster dissolved on it. */
export const membershipListSchema = z.array(membershipSchema).max(8)

const refusal = z
  .object({ id: idSchema, sentence: safeTextSchema, reason: uncheckedField })
  .transform(({ id, ...encoded }) => ({ id, reason: decodeReason(encoded) }))

/** On the wire `doing` is text, for older versions, and `reason` has the same information as a value. */
export const serverReportSchema = reportFieldsSchema
  .extend({
    protocol: uncheckedField,
    doing: safeTextSchema,
    refusal: optionalField(refusal),
    reason: uncheckedField,
    ownAdmin: optionalField(z.boolean()),
    policedWithIpv6: reportFieldsSchema.shape.policed,
  })
  .transform(({ doing, reason, protocol, ownAdmin, policedWithIpv6, ...rest }) => ({
    ...rest,
    ...(policedWithIpv6 ? { policed: policedWithIpv6 } : {}),
    protocol: resolveProtocolVersion(protocol, ownAdmin === true),
    doing: decodeReason({ sentence: doing, reason }),
  })) satisfies z.ZodType<ServerReport>

/** Encodes a report for peers and for JSON output. */
export function encodeServerReport({ doing, refusal, ...rest }: ServerReport): object {
  return {
    ...rest,
    // Protocol 2 servers treat a peer without `ownAdmin` as protocol 1.
    ...(rest.protocol >= PROTOCOL_VERSIONS.localAdministration ? { ownAdmin: true } : {}),
    ...encodePolicing(rest.policed),
    doing: formatLegacyReason(doing),
    reason: doing,
    ...(refusal ? { refusal: encodeRefusal(refusal) } : {}),
  }
}

/** Versions without IPv6 support reject a whole report that has an IPv6 address in `policed`. */
function encodePolicing(policed: ServerReport['policed']): object {
  if (!policed?.held.some((ip) => ip.includes(':'))) return {}
  const held = policed.held.filter((ip) => !ip.includes(':'))
  return { policed: { ...policed, held }, policedWithIpv6: policed }
}

function encodeRefusal({ id, reason }: ProposalRejection): object {
  return { id, sentence: controllerReasons.format(reason), reason }
}
