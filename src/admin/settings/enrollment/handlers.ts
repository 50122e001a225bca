import type { FastifyInstance } from 'fastify'
import { serveRoute } from '../../../http/serve-route.ts'
import { commandResults } from '../../../protocol/messages/command-results.ts'
import { ApiError, apiErrors } from '../../../protocol/messages/errors.ts'
import { SETTING_NAME_PATTERN } from '../../../protocol/values/schemas.ts'
import { addEnrollmentTokenRoute, deleteEnrollmentTokenRoute } from '../../../settings/enrollment/routes.ts'
import { replyWithCommandResults } from '../../core/forward-to-master.ts'
import { buildNamedRecord, replyWithToken, type SettingsDeps } from '../framework/named-settings.ts'
import { createEnrollmentToken, deleteEnrollmentToken } from './section.ts'

/** Registers the routes of `netq add|del enrollment-token`. */
export function registerEnrollmentRoutes(server: FastifyInstance, deps: SettingsDeps): void {
  serveRoute(server, addEnrollmentTokenRoute, async (request, reply) => {
    const { name } = request.input
    if (!SETTING_NAME_PATTERN.test(name)) throw new ApiError(apiErrors.create('bad-token-name'))
    const text = await createEnrollmentToken(deps, buildNamedRecord(deps, request.raw, name))
    const result = commandResults.create('enrolment-token-made', { name, token: text })
    return replyWithToken(reply, request.body, result, text)
  })
  serveRoute(server, deleteEnrollmentTokenRoute, async (request, reply) => {
    const { name } = request.input
    await deleteEnrollmentToken(deps, name)
    const result = commandResults.create('enrolment-token-deleted', { name })
    return replyWithCommandResults(reply, request.body, result)
  })
}
