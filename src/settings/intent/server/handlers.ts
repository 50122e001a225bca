import type { FastifyInstance } from 'fastify'
import { commandResults } from '../../../contracts/messages/command-results.ts'
import { ApiError, apiErrors } from '../../../contracts/messages/errors.ts'
import type { JsonFlagRequest, UploadFileRequest } from '../../../contracts/protocol/local-api.ts'
import { MAX_CHECK_INPUT_CHARS } from '../../../contracts/protocol/setting-writes.ts'
import { PROTOCOL_VERSIONS } from '../../../contracts/protocol/version.ts'
import {
  type MasterForwardDeps,
  openLocalStore,
  replyFromLocalStore,
  replyWithCommandResults,
  writeSetting,
} from '../../../server/api/core/forward-to-master.ts'
import { requireProtocol } from '../../../server/api/core/require-protocol.ts'
import { readIntent } from '../../../store/settings/read.ts'
import { parseUpload } from '../../framework/server/parse-worker.ts'
import { formatIntentFile, type IntentRule, MAX_INTENT_UPLOAD_BYTES, omitStartTime } from '../schema.ts'

const NO_INTENT = 'No intent is declared. To declare it, run: netq config ts add intent <file>\n'

/** Registers the routes of `netq config ts add|show|del intent`. */
export function registerIntentRoutes(server: FastifyInstance, deps: MasterForwardDeps): void {
  const bodyLimit = MAX_INTENT_UPLOAD_BYTES
  server.post<{ Body: UploadFileRequest }>('/v1/intent/add', { bodyLimit }, async (request, reply) => {
    const { rules, warnings } = await parseUpload('intent', request.body ?? {})
    // An older server would take such a rule for a ping, or for all packets.
    if (rules.some(({ protocol, probe }) => protocol ?? probe))
      await requireProtocol(deps, PROTOCOL_VERSIONS.flows)
    const text = rules.length === 0 ? '' : JSON.stringify(rules)
    if (text.length > MAX_CHECK_INPUT_CHARS) throw new ApiError(apiErrors.create('large-intent'))
    const dated = text && JSON.stringify(addStartTimes(rules, await readIntent(await openLocalStore(deps))))
    await writeSetting(deps, 'intent', { text: dated.length > MAX_CHECK_INPUT_CHARS ? text : dated })
    const result = commandResults.create('intent-added', { rules: rules.length })
    const warned = warnings.map((warning) => commandResults.create('intent-warning', { warning }))
    return replyWithCommandResults(reply, request.body, result, ...warned)
  })
  server.post<{ Body: JsonFlagRequest }>('/v1/intent/delete', async (request, reply) => {
    await writeSetting(deps, 'intent', { text: '' })
    return replyWithCommandResults(reply, request.body, commandResults.create('intent-deleted'))
  })
  server.post<{ Body: JsonFlagRequest }>('/v1/intent/show', async (request, reply) => {
    const rules = await readIntent(await openLocalStore(deps))
    return replyFromLocalStore(deps, reply, request.body, {
      json: () => ({ rules: rules.map(omitStartTime) }),
      text: () => (rules.length === 0 ? NO_INTENT : formatIntentFile(rules)),
    })
  })
}

/** A rule that has not changed keeps its time, and so its availability. */
function addStartTimes(rules: readonly IntentRule[], stored: readonly IntentRule[]): IntentRule[] {
  const known = new Map(stored.map((rule) => [JSON.stringify(omitStartTime(rule)), rule]))
  return rules.map((rule) => known.get(JSON.stringify(rule)) ?? { ...rule, since: Date.now() })
}
