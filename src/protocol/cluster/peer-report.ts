import { z } from 'zod'
import { isSupportedProtocol } from '../core/version.ts'
import { type ControllerReason, controllerReasons } from '../messages/controller-reasons.ts'
import { unreachableReasons } from '../messages/unreachable-reasons.ts'
import {
  idSchema,
  ipSchema,
  optionalField,
  safeNameSchema,
  safeTextSchema,
  uncheckedField,
  validateWithSchema,
} from '../values/schemas.ts'
import {
  membershipSchema,
  type PeerPollResult,
  type ProposalRejection,
  reportFieldsSchema,
  type ServerReport,
} from './server-report.ts'

/**
 * The wire format of a server report (protocol/cluster/server-report.ts), compatible with other versions.
 */

/** Decodes a reason, falling back to its text if the code is of a later release. */
function decodeReason({ sentence, reason }: { sentence: string; reason?: unknown }): ControllerReason {
  return controllerReasons.schema.safeParse(reason).data ?? controllerReasons.create('said', { sentence })
}

/** A server sends at most the list of its current cluster and that of a cluster dissolved on it. */
export const membershipListSchema = z.array(membershipSchema).max(8)

const refusal = z
  .object({ id: idSchema, sentence: safeTextSchema, reason: uncheckedField })
  .transform(({ id, ...encoded }) => ({ id, reason: decodeReason(encoded) }))

/** On the wire `doing` is text, for a release that lacks the code, and `reason` is the same as a value. */
export const serverReportSchema = reportFieldsSchema
  .extend({
    doing: safeTextSchema,
    refusal: optionalField(refusal),
    reason: uncheckedField,
    // Release 0.5.0 leaves the IPv6 addresses out of `policed`.
    policedWithIpv6: reportFieldsSchema.shape.policed,
  })
  .transform(({ doing, reason, policedWithIpv6, ...rest }) => ({
    ...rest,
    ...(policedWithIpv6 ? { policed: policedWithIpv6 } : {}),
    doing: decodeReason({ sentence: doing, reason }),
  })) satisfies z.ZodType<ServerReport>

/** What the report of every release has. The rest is validated only if its protocol is supported. */
export const reportEnvelopeSchema = z.looseObject({
  ip: ipSchema,
  version: safeNameSchema,
  protocol: uncheckedField,
})

/** Returns a peer's report, or why its release cannot be used. Throws if the report is invalid. */
export function decodeServerReport(
  server: string,
  body: z.infer<typeof reportEnvelopeSchema>,
): PeerPollResult {
  const { ip, version, protocol } = body
  if (ip !== server) throw new Error(`${server} returned a status report for a different server, ${ip}`)
  if (!isSupportedProtocol(protocol))
    return { unreachable: unreachableReasons.create('release-too-old', { server, version }) }
  return { report: validateWithSchema(serverReportSchema, body, `${server} sent an invalid report`) }
}

/** Encodes a report for peers and for JSON output. */
export function encodeServerReport({ doing, refusal, ...rest }: ServerReport): object {
  return {
    ...rest,
    doing: controllerReasons.format(doing),
    reason: doing,
    ...(refusal ? { refusal: encodeRefusal(refusal) } : {}),
  }
}

function encodeRefusal({ id, reason }: ProposalRejection): object {
  return { id, sentence: controllerReasons.format(reason), reason }
}
