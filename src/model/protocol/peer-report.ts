import { z } from 'zod'
import {
  membershipSchema,
  type ProposalRejection,
  reportFieldsSchema,
  type ServerReport,
} from '../cluster/server-report.ts'
import { type ControllerReason, controllerReasons } from '../messages/controller-reasons.ts'
import { idSchema, optionalField, safeTextSchema, uncheckedField } from '../schemas.ts'
import { formatLegacyReason, parseLegacyReason } from './legacy-reasons.ts'
import { PROTOCOL_VERSIONS, resolveProtocolVersion } from './version.ts'

/** The wire format of a server report (model/cluster/server-report.ts), compatible with other versions. */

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
  })
  .transform(({ doing, reason, protocol, ownAdmin, ...rest }) => ({
    ...rest,
    protocol: resolveProtocolVersion(protocol, ownAdmin === true),
    doing: decodeReason({ sentence: doing, reason }),
  })) satisfies z.ZodType<ServerReport>

/** Encodes a report for peers and for JSON output. */
export function encodeServerReport({ doing, refusal, ...rest }: ServerReport): object {
  return {
    ...rest,
    // Protocol 2 servers treat a peer without `ownAdmin` as protocol 1.
    ...(rest.protocol >= PROTOCOL_VERSIONS.localAdministration ? { ownAdmin: true } : {}),
    doing: formatLegacyReason(doing),
    reason: doing,
    ...(refusal ? { refusal: encodeRefusal(refusal) } : {}),
  }
}

function encodeRefusal({ id, reason }: ProposalRejection): object {
  return { id, sentence: controllerReasons.format(reason), reason }
}
