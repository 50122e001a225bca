import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import type { FastifyInstance } from 'fastify'
import type { CommandResult } from '../../../contracts/messages/command-results.ts'
import { validateRequest } from '../../../contracts/messages/error-http.ts'
import { ApiError, apiErrors } from '../../../contracts/messages/errors.ts'
import type { JsonFlagRequest } from '../../../contracts/protocol/local-api.ts'
import { PROTOCOL_VERSIONS } from '../../../contracts/protocol/version.ts'
import {
  type MasterForwardDeps,
  openLocalStore,
  replyWithCommandResults,
  writeSetting,
} from '../../../server/api/core/forward-to-master.ts'
import { readAgents } from '../../../server/api/core/host-patterns.ts'
import { requireProtocol } from '../../../server/api/core/require-protocol.ts'
import { readStoredLabels } from '../../../store/read/labels.ts'
import {
  addLabels,
  deleteImportedLabels,
  deleteLabels,
  type EditedLabels,
  importLabels,
  type LabelState,
  labelRequestSchemas,
} from '../edit.ts'
import { MAX_STORED_LABEL_CHARS } from '../schema.ts'

const MAX_ATTEMPTS = 10
const MAX_RETRY_DELAY_MS = 200

type LabelEdit = (state: LabelState) => EditedLabels

/** Registers the commands that change labels. netqd answers `netq show labels`. */
export function registerLabelRoutes(server: FastifyInstance, deps: MasterForwardDeps): void {
  // A playbook labels many nodes at once. In a queue, this server's edits do not conflict with each other.
  let queue: Promise<unknown> = Promise.resolve()
  const register = (path: string, parse: (body: unknown) => LabelEdit) =>
    server.post<{ Body: JsonFlagRequest }>(
      path,
      { bodyLimit: 2 * MAX_STORED_LABEL_CHARS },
      async ({ body }, reply) => {
        const edit = parse(body)
        await requireProtocol(deps, PROTOCOL_VERSIONS.labels)
        const saved = queue.then(() => saveEdit(deps, edit))
        queue = saved.catch(() => undefined)
        return replyWithCommandResults(reply, body, ...(await saved))
      },
    )
  register('/v1/labels/add', (body) => {
    const request = validateRequest(labelRequestSchemas.add, body, 'invalid labels')
    return (state) => addLabels(state, request)
  })
  register('/v1/labels/delete', (body) => {
    const request = validateRequest(labelRequestSchemas.delete, body, 'invalid label keys')
    return (state) => deleteLabels(state, request)
  })
  register('/v1/labels/import', (body) => {
    const request = validateRequest(labelRequestSchemas.import, body, 'invalid labels')
    return (state) => importLabels(state, request)
  })
  register('/v1/labels/delete-imported', () => deleteImportedLabels)
}

/** The master refuses an edit of labels that are outdated: by another edit, or because this replica lags. */
async function saveEdit(deps: MasterForwardDeps, edit: LabelEdit): Promise<readonly CommandResult[]> {
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
    const current = await readStoredLabels(await openLocalStore(deps))
    const { stored, results } = edit({ stored: current.stored, agents: await readAgents(deps) })
    const text = JSON.stringify(stored)
    if (text.length > MAX_STORED_LABEL_CHARS) throw new ApiError(apiErrors.create('large-labels'))
    const replacement = { previous: current.revision, revision: randomUUID(), text }
    if ((await writeSetting(deps, 'labels', replacement)).outcome === 'OK') return results
    await sleep(Math.random() * MAX_RETRY_DELAY_MS)
  }
  throw new ApiError(apiErrors.create('labels-changed'))
}
