import type { FastifyInstance } from 'fastify'
import { commandResults } from '../../../contracts/messages/command-results.ts'
import { ApiError, apiErrors } from '../../../contracts/messages/errors.ts'
import type { JsonFlagRequest, UploadFileRequest } from '../../../contracts/protocol/local-api.ts'
import { MAX_CHECK_INPUT_CHARS } from '../../../contracts/protocol/setting-writes.ts'
import { formatIntentFile, MAX_INTENT_UPLOAD_BYTES } from '../../../contracts/settings/intent.ts'
import { readIntent } from '../../../store/settings/read.ts'
import {
  type MasterForwardDeps,
  openLocalStore,
  replyFromLocalStore,
  replyWithCommandResults,
  writeSetting,
} from '../core/forward-to-master.ts'
import { parseUpload } from './parse-worker.ts'

const NO_INTENT = 'No intent is declared. To declare it, run: netq config ts add intent <file>\n'

/** Registers the routes of `netq config ts add|show|del intent`. */
export function registerIntentRoutes(server: FastifyInstance, deps: MasterForwardDeps): void {
  const bodyLimit = MAX_INTENT_UPLOAD_BYTES
  server.post<{ Body: UploadFileRequest }>('/v1/intent/add', { bodyLimit }, async (request, reply) => {
    const { rules, warnings } = await parseUpload('intent', request.body ?? {})
    const text = rules.length === 0 ? '' : JSON.stringify(rules)
    if (text.length > MAX_CHECK_INPUT_CHARS) throw new ApiError(apiErrors.create('large-intent'))
    await writeSetting(deps, 'intent', { text })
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
      json: () => ({ rules }),
      text: () => (rules.length === 0 ? NO_INTENT : formatIntentFile(rules)),
    })
  })
}
