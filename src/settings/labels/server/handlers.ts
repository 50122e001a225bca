import type { FastifyInstance } from 'fastify'
import type { CommandResult } from '../../../contracts/messages/command-results.ts'
import { validateRequest } from '../../../contracts/messages/error-http.ts'
import type { AdminRoute } from '../../../contracts/protocol/route.ts'
import { PROTOCOL_VERSIONS } from '../../../contracts/protocol/version.ts'
import { serveRoute } from '../../../http/serve-route.ts'
import {
  type MasterForwardDeps,
  replyWithCommandResults,
} from '../../../server/api/core/forward-to-master.ts'
import { readAgents } from '../../../server/api/core/host-patterns.ts'
import { requireProtocol } from '../../../server/api/core/require-protocol.ts'
import { editSection } from '../../framework/server/edit-loop.ts'
import {
  addLabels,
  deleteImportedLabels,
  deleteLabels,
  type EditedLabels,
  importLabels,
  type LabelState,
  labelRequestSchemas,
} from '../edit.ts'
import { addLabelsRoute, deleteImportedLabelsRoute, deleteLabelsRoute, importLabelsRoute } from '../routes.ts'
import type { StoredLabels } from '../schema.ts'
import { changeLabels } from '../section.ts'

type LabelEdit = (state: LabelState) => EditedLabels

/** Registers the commands that change labels. netqd answers `netq show labels`. */
export function registerLabelRoutes(server: FastifyInstance, deps: MasterForwardDeps): void {
  const register = (route: AdminRoute, parse: (body: unknown) => LabelEdit) =>
    serveRoute(server, route, async ({ body }, reply) => {
      const edit = parse(body)
      return replyWithCommandResults(reply, body, ...(await saveEdit(deps, edit)))
    })
  register(addLabelsRoute, (body) => {
    const request = validateRequest(labelRequestSchemas.add, body, 'invalid labels')
    return (state) => addLabels(state, request)
  })
  register(deleteLabelsRoute, (body) => {
    const request = validateRequest(labelRequestSchemas.delete, body, 'invalid label keys')
    return (state) => deleteLabels(state, request)
  })
  register(importLabelsRoute, (body) => {
    const request = validateRequest(labelRequestSchemas.import, body, 'invalid labels')
    return (state) => importLabels(state, request)
  })
  register(deleteImportedLabelsRoute, () => deleteImportedLabels)
}

async function saveEdit(deps: MasterForwardDeps, edit: LabelEdit): Promise<readonly CommandResult[]> {
  await requireProtocol(deps, PROTOCOL_VERSIONS.labels)
  const change = async (stored: StoredLabels) => edit({ stored, agents: await readAgents(deps) })
  // A playbook labels many nodes at once.
  return editSection(deps, (context) => changeLabels(context, change), { queue: 'labels' })
}
