import type { FastifyInstance } from 'fastify'
import { serveRoute } from '../../../http/serve-route.ts'
import type { AdminRoute, RouteInput } from '../../../protocol/core/route.ts'
import type { CommandResult } from '../../../protocol/messages/command-results.ts'
import {
  addLabelsRoute,
  deleteImportedLabelsRoute,
  deleteLabelsRoute,
  importLabelsRoute,
} from '../../../settings/labels/routes.ts'
import type { StoredLabels } from '../../../settings/labels/schema.ts'
import { type MasterForwardDeps, replyWithCommandResults } from '../../core/forward-to-master.ts'
import { readAgents } from '../../core/host-patterns.ts'
import { editSection } from '../framework/edit-loop.ts'
import {
  addLabels,
  deleteImportedLabels,
  deleteLabels,
  type EditedLabels,
  importLabels,
  type LabelState,
} from './edit.ts'
import { changeLabels } from './section.ts'

type LabelEdit = (state: LabelState) => EditedLabels

/** Registers the commands that change labels. netqd answers `netq show labels`. */
export function registerLabelRoutes(server: FastifyInstance, deps: MasterForwardDeps): void {
  const register = <R extends AdminRoute>(
    route: R,
    edit: (state: LabelState, input: RouteInput<R>) => EditedLabels,
  ) =>
    serveRoute(server, route, async ({ body, input }, reply) =>
      replyWithCommandResults(reply, body, ...(await saveEdit(deps, (state) => edit(state, input)))),
    )
  register(addLabelsRoute, addLabels)
  register(deleteLabelsRoute, deleteLabels)
  register(importLabelsRoute, importLabels)
  register(deleteImportedLabelsRoute, deleteImportedLabels)
}

async function saveEdit(deps: MasterForwardDeps, edit: LabelEdit): Promise<readonly CommandResult[]> {
  const change = async (stored: StoredLabels) => edit({ stored, agents: await readAgents(deps) })
  // A playbook labels many nodes at once.
  return editSection(deps, (context) => changeLabels(context, change), { queue: 'labels' })
}
