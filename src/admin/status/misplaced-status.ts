import type { FastifyInstance } from 'fastify'
import { formatServerTable, toServersJson } from '../../cluster/control/observe/server-status-table.ts'
import { type MemberSurveyDeps, surveyMembers } from '../../cluster/peers/member-survey.ts'
import { createUnknownHealth, formatClusterHealth } from '../../protocol/cluster/health.ts'
import { EXIT_LINE_PREFIX, type JsonFlagRequest } from '../../protocol/cluster/local-api.ts'
import type { Misplacement } from '../../protocol/cluster/misplacement.ts'
import {
  checkClusterRoute,
  clusterViewRoute,
  renewIdentityRoute,
  showServersRoute,
} from '../../protocol/cluster/routes.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import { serverStatuses } from '../../protocol/messages/server-status.ts'
import { unreachableReasons } from '../../protocol/messages/unreachable-reasons.ts'

/** Makes the admin API of a misplaced server report that, and refuse everything but the way out. */
export function answerAsMisplaced(
  api: FastifyInstance,
  misplacement: Misplacement,
  deps: MemberSurveyDeps,
): void {
  const why = unreachableReasons.create('member-identity', misplacement)
  const reason = unreachableReasons.toMessage(why)
  const status = serverStatuses.create('misplaced')
  const rows = [
    { server: misplacement.server, role: 'unknown', master: '-', replicas: [], silentReplicas: [], status },
  ]
  api.addHook('preHandler', async (request, reply) => {
    const isJson = (request.body as JsonFlagRequest | undefined)?.json === true
    switch (request.routeOptions.url) {
      case renewIdentityRoute.path:
        return undefined
      case showServersRoute.path:
        if (isJson) return reply.send({ ...toServersJson(rows), pending: [], misplaced: reason })
        return reply.type('text/plain').send(`${formatServerTable(rows, Date.now())}\n${reason.sentence}.\n`)
      case checkClusterRoute.path: {
        const health = createUnknownHealth(reason)
        return reply
          .type('text/plain')
          .send(`${formatClusterHealth(health, isJson)}${EXIT_LINE_PREFIX}${health.exit}\n`)
      }
      case clusterViewRoute.path: {
        const { running, acceptsWrites } = await surveyMembers(deps)
        // If no member runs, as when all have lost their addresses, the notifier must raise the alarm.
        if (running.length > 0)
          return reply.send({ self: deps.self, formed: false, servers: [], acceptsWrites })
      }
    }
    throw new ApiError(apiErrors.create('server-misplaced', { why }))
  })
}
