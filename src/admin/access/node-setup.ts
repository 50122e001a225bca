import { randomBytes } from 'node:crypto'
import type { FastifyInstance } from 'fastify'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { formatIsoSeconds } from '../../base/text/parse/time.ts'
import { findReachableAddress, saveReachableAddress } from '../../cluster/peers/reachable-address.ts'
import { serveRoute } from '../../http/serve-route.ts'
import { INSTALL_SCRIPT, type TokenCheck } from '../../protocol/access/node-setup.ts'
import { checkEnrollmentTokenRoute, installLineRoute } from '../../protocol/access/routes.ts'
import { WARNING_HEADER } from '../../protocol/cluster/local-api.ts'
import { commandResults } from '../../protocol/messages/command-results.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import type { EnrollmentToken } from '../../settings/enrollment/schema.ts'
import { readControlField } from '../../store/migrations/read.ts'
import { readEnrollmentSettings } from '../../store/settings/read.ts'
import { hashEnrollmentToken } from '../../store/settings/tokens.ts'
import { openLocalStore, replyWithCommandResults } from '../core/forward-to-master.ts'
import { findServedScript, formatPastedLine } from '../core/pasted-line.ts'
import { createEnrollmentToken } from '../settings/enrollment/section.ts'
import type { SettingsDeps } from '../settings/framework/named-settings.ts'

interface NodeSetupDeps extends SettingsDeps {
  readonly paths: InstallPaths
  /** Undefined on a standalone server that was given none. */
  readonly address: string | undefined
}

/** Registers `netq setup node`, and the check with which its line begins. */
export function registerNodeSetupRoutes(server: FastifyInstance, deps: NodeSetupDeps): void {
  serveRoute(server, installLineRoute, async ({ input, body, raw }, reply) => {
    const { address: entered, forMs } = input
    const address = entered ?? deps.address ?? findReachableAddress(deps.paths)
    if (address === undefined) throw new ApiError(apiErrors.create('own-address-unknown'))
    const script = findServedScript(deps.paths, INSTALL_SCRIPT)
    if (!script) throw new ApiError(apiErrors.create('no-downloads'))
    const { choice: enrollment } = await readEnrollmentSettings(await openLocalStore(deps))
    const created = Date.now()
    const name = `setup-${randomBytes(3).toString('hex')}`
    const until = created + forMs
    const token = await createEnrollmentToken(deps, {
      name,
      created,
      until,
      by: `${deps.resolveUser(raw)} on ${deps.self}`,
    })
    if (entered !== undefined && deps.address === undefined) saveReachableAddress(deps.paths, entered)
    const facts = { name, address, until: formatIsoSeconds(until) }
    const line = commandResults.create('install-line', { line: formatPastedLine(script, address, token) })
    if (enrollment === 'open') {
      const warning = commandResults.format(commandResults.create('enrollment-still-open'))
      reply.header(WARNING_HEADER, encodeURIComponent(warning))
    }
    return replyWithCommandResults(reply, body, commandResults.create('install-line-made', facts), line)
  })
  serveRoute(server, checkEnrollmentTokenRoute, async ({ input }): Promise<TokenCheck> => {
    const store = await openLocalStore(deps)
    const text = await readControlField(store, 'enrollment-tokens', hashEnrollmentToken(input.token))
    const { until = Infinity } = JSON.parse(text ?? '{}') as Partial<EnrollmentToken>
    const { desired, fingerprint, redis: local } = await deps.controller.report()
    const pins = local?.certificates?.split(' ') ?? []
    const toServer = (address: string) => ({
      address,
      fingerprint: pins.find((_, i) => pins[i - 1] === address),
    })
    return {
      isValid: text !== null && Date.now() < until,
      servers: desired?.formed ? desired.order.map(toServer) : [{ fingerprint }],
    }
  })
}
