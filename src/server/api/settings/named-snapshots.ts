import type { FastifyInstance } from 'fastify'
import { ApiError, apiErrors } from '../../../model/messages/errors.ts'
import { commandResults, formatCommandResults } from '../../../model/messages/results.ts'
import type { JsonRequest } from '../../../model/protocol/local-api.ts'
import type { NamedSnapshot } from '../../../model/settings/named-snapshot.ts'
import { readNamedSnapshots } from '../../../store/settings/named-snapshots.ts'
import { formatAge } from '../../../text/format/duration.ts'
import { formatTable } from '../../../text/format/table.ts'
import { formatIsoSeconds, isSnapshotName } from '../../../text/parse/time.ts'
import { type LocalStoreDeps, openLocalStore, replyFromLocalStore } from '../core/master-forward.ts'
import {
  describeRequester,
  type NamedSettingRoute,
  registerDeleteRoute,
  requireSettingName,
  type SettingsDeps,
  writeSetting,
} from './api-tokens.ts'

/** `netq config ts add|show|del moment`. */
export function registerSnapshotRoutes(server: FastifyInstance, deps: SettingsDeps): void {
  server.post<{ Body: NamedSettingRoute['Body'] & { time?: unknown } }>(
    '/v1/moments/add',
    async (request, reply) => {
      const name = requireSettingName(request.body)
      const created = Date.now()
      const { time = created } = request.body
      if (!isSnapshotName(name)) throw new ApiError(apiErrors.create('bad-moment-name'))
      if (!Number.isInteger(time) || Number(time) > created)
        throw new ApiError(apiErrors.create('bad-moment'))
      const moment: NamedSnapshot = {
        name,
        created,
        by: describeRequester(deps, request.raw),
        time: Number(time),
      }
      const outcome = await writeSetting(deps, { do: 'add-moment', moment })
      if (outcome === 'TAKEN') throw new ApiError(apiErrors.create('moment-taken', { name }))
      if (outcome === 'FULL') throw new ApiError(apiErrors.create('many-moments'))
      const result = commandResults.create('moment-named', { name, time: moment.time })
      return reply.type('text/plain').send(formatCommandResults(request.body, [result]))
    },
  )
  registerDeleteRoute(server, deps, '/v1/moments/delete', ['del-moment', 'no-moment', 'moment-deleted'])
  server.post<{ Body: JsonRequest }>('/v1/moments/show', async (request, reply) => {
    const moments = await momentsHere(deps)
    const view = { json: () => momentsJson(moments), text: () => momentsText(moments, Date.now()) }
    return replyFromLocalStore(deps, reply, request.body, view)
  })
}

/** Those that this server's copy has. Rejects if its Redis does not answer. */
async function momentsHere(deps: LocalStoreDeps): Promise<NamedSnapshot[]> {
  return readNamedSnapshots(await openLocalStore(deps))
}

function momentsJson(moments: readonly NamedSnapshot[]) {
  return {
    moments: moments.map(({ name, time, created, by }) => ({
      ...{ name, time: time / 1000, created: created / 1000, by },
    })),
  }
}

function momentsText(moments: readonly NamedSnapshot[], now: number): string {
  if (moments.length === 0)
    return 'No snapshots exist. To save the current time as one, run: netq config ts add snapshot <name>\n'
  const rows = moments.map((item) => [
    item.name,
    formatIsoSeconds(item.time),
    `${formatAge(now - item.time)} ago`,
    item.by,
  ])
  return formatTable(['Name', 'Time', 'That Is', 'By'], rows)
}
