import type { FastifyInstance } from 'fastify'
import { serveRoute } from '../../../http/serve-route.ts'
import { commandResults } from '../../../protocol/messages/command-results.ts'
import { formatIntentFile } from '../../../settings/intent/format.ts'
import { addIntentRoute, deleteIntentRoute, showIntentRoute } from '../../../settings/intent/routes.ts'
import { omitStartTime } from '../../../settings/intent/schema.ts'
import { readIntent } from '../../../store/settings/read.ts'
import {
  type MasterForwardDeps,
  openLocalStore,
  replyFromLocalStore,
  replyWithCommandResults,
} from '../../core/forward-to-master.ts'
import { parseUpload } from '../../uploads/parse-worker.ts'
import { editSection } from '../framework/edit-loop.ts'
import { replaceIntent } from './section.ts'

const NO_INTENT = 'No intent is declared. To declare it, run: netq add intent <file>\n'

/** Registers the routes of `netq add|show|del intent`. */
export function registerIntentRoutes(server: FastifyInstance, deps: MasterForwardDeps): void {
  serveRoute(server, addIntentRoute, async (request, reply) => {
    const { rules, warnings } = await parseUpload('intent', request.input)
    await editSection(deps, (context) => replaceIntent(context, rules))
    const result = commandResults.create('intent-added', { rules: rules.length })
    const warned = warnings.map((warning) => commandResults.create('intent-warning', { warning }))
    return replyWithCommandResults(reply, request.body, result, ...warned)
  })
  serveRoute(server, deleteIntentRoute, async (request, reply) => {
    await editSection(deps, (context) => replaceIntent(context, []))
    return replyWithCommandResults(reply, request.body, commandResults.create('intent-deleted'))
  })
  serveRoute(server, showIntentRoute, async (request, reply) => {
    // The text is a file to upload, which cannot hold a scheduled trace.
    const rules = (await readIntent(await openLocalStore(deps))).filter(({ trace }) => !trace)
    const text = rules.length === 0 ? NO_INTENT : await formatIntentFile(rules)
    return replyFromLocalStore(deps, reply, request.body, {
      json: () => ({ rules: rules.map(omitStartTime) }),
      text: () => text,
    })
  })
}
