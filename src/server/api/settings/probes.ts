import type { FastifyInstance } from 'fastify'
import { commandResults } from '../../../model/messages/command-results.ts'
import { ApiError, apiErrors } from '../../../model/messages/errors.ts'
import type { JsonFlagRequest } from '../../../model/protocol/local-api.ts'
import {
  type MasterForwardDeps,
  openLocalStore,
  replyFromLocalStore,
  replyWithCommandResults,
  writeSetting,
} from '../core/forward-to-master.ts'

/** Registers the routes of `netq config ts set|show probes`. */
export function registerProbeSettingRoutes(server: FastifyInstance, deps: MasterForwardDeps): void {
  server.post<{ Body: JsonFlagRequest & { on?: unknown } }>('/v1/probes/set', async (request, reply) => {
    const on = request.body?.on
    if (typeof on !== 'boolean') throw new ApiError(apiErrors.create('bad-probes'))
    await writeSetting(deps, 'probes', { on })
    return replyWithCommandResults(
      reply,
      request.body,
      commandResults.create(on ? 'probes-on' : 'probes-off'),
    )
  })
  server.post<{ Body: JsonFlagRequest }>('/v1/probes/show', async (request, reply) => {
    const { redis, keys } = await openLocalStore(deps)
    const probes = (await redis.hget(keys.cluster, 'probes')) === 'on' ? 'on' : 'off'
    const view = { json: () => ({ probes }), text: () => `Probes are ${probes}.\n` }
    return replyFromLocalStore(deps, reply, request.body, view)
  })
}
