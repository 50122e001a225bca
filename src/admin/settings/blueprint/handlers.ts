import type { FastifyInstance } from 'fastify'
import { formatTable } from '../../../base/text/format/table.ts'
import { serveRoute } from '../../../http/serve-route.ts'
import { commandResults } from '../../../protocol/messages/command-results.ts'
import {
  addBlueprintRoute,
  deleteBlueprintRoute,
  showBlueprintRoute,
} from '../../../settings/blueprint/routes.ts'
import type { ExpectedCable } from '../../../settings/blueprint/schema.ts'
import { readBlueprint } from '../../../store/settings/read.ts'
import {
  type MasterForwardDeps,
  openLocalStore,
  replyFromLocalStore,
  replyWithCommandResults,
} from '../../core/forward-to-master.ts'
import { parseUpload } from '../../uploads/parse-worker.ts'
import { editSection } from '../framework/edit-loop.ts'
import { replaceBlueprint } from './section.ts'

/** Registers the routes of `netq add|show|del blueprint`. */
export function registerBlueprintRoutes(server: FastifyInstance, deps: MasterForwardDeps): void {
  serveRoute(server, addBlueprintRoute, async (request, reply) => {
    const { cables, skippedPorts, warnings } = await parseUpload('blueprint', request.input)
    await editSection(deps, (context) => replaceBlueprint(context, cables))
    const result = commandResults.create('blueprint-added', { cables: cables.length })
    const skipped =
      skippedPorts > 0 ? [commandResults.create('blueprint-ports-skipped', { ports: skippedPorts })] : []
    const warned = warnings.map((warning) => commandResults.create('blueprint-warning', { warning }))
    return replyWithCommandResults(reply, request.body, result, ...skipped, ...warned)
  })
  serveRoute(server, deleteBlueprintRoute, async (request, reply) => {
    await editSection(deps, (context) => replaceBlueprint(context, []))
    return replyWithCommandResults(reply, request.body, commandResults.create('blueprint-deleted'))
  })
  serveRoute(server, showBlueprintRoute, async (request, reply) => {
    const cables = (await readBlueprint(await openLocalStore(deps))) ?? []
    return replyFromLocalStore(deps, reply, request.body, {
      json: () => ({ links: cables.map(toLinkJson) }),
      text: () => formatBlueprint(cables),
    })
  })
}

const toLinkJson = ([node, port, peer, peerPort, options]: ExpectedCable) => [
  { node, interface: port, ...(options && { ptm: options }) },
  { node: peer, interface: peerPort },
]

function formatBlueprint(cables: readonly ExpectedCable[]): string {
  if (cables.length === 0) return 'No blueprint is configured. To add one, run: netq add blueprint <file>\n'
  const heads = ['Hostname', 'Interface', 'Peer Hostname', 'Peer Interface']
  if (cables.some(([, , , , options]) => options)) heads.push('PTM Options')
  const rows = cables.map((cable) => heads.map((_, i) => cable[i] ?? ''))
  return formatTable(heads, rows)
}
