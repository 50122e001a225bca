import { randomBytes } from 'node:crypto'
import type { FastifyInstance } from 'fastify'
import { z } from 'zod'
import { commandResults } from '../../../contracts/messages/command-results.ts'
import { validateRequest } from '../../../contracts/messages/error-http.ts'
import { ApiError, apiErrors } from '../../../contracts/messages/errors.ts'
import { type JsonFlagRequest, WARNING_HEADER } from '../../../contracts/protocol/local-api.ts'
import {
  INSTALL_LINE_PATH,
  INSTALL_SCRIPT,
  TOKEN_CHECK_PATH,
  type TokenCheck,
} from '../../../contracts/protocol/node-setup.ts'
import { PROTOCOL_VERSIONS } from '../../../contracts/protocol/version.ts'
import type { InstallPaths } from '../../../platform/paths.ts'
import type { EnrollmentToken } from '../../../settings/framework/named-setting.ts'
import type { SettingsDeps } from '../../../settings/framework/server/named-settings.ts'
import { readEnrollmentSettings } from '../../../store/settings/read.ts'
import { hashEnrollmentToken } from '../../../store/settings/tokens.ts'
import { formatIsoSeconds } from '../../../text/parse/time.ts'
import { findReachableAddress, saveReachableAddress } from '../../peers/reachable-address.ts'
import { openLocalStore, replyWithCommandResults } from '../core/forward-to-master.ts'
import { findServedScript, formatPastedLine } from '../core/pasted-line.ts'
import { requireProtocol } from '../core/require-protocol.ts'
import { createEnrollmentToken } from './enrollment.ts'

const DEFAULT_LIFETIME_MS = 86_400_000
const MAX_LIFETIME_MS = 366 * DEFAULT_LIFETIME_MS

interface NodeSetupDeps extends SettingsDeps {
  readonly paths: InstallPaths
  /** Undefined on a standalone server that was given none. */
  readonly address: string | undefined
}

const requestSchema = z.object({
  address: z.union([z.ipv4(), z.ipv6()]).optional(),
  forMs: z.int().min(1).max(MAX_LIFETIME_MS).default(DEFAULT_LIFETIME_MS),
})

/** Registers `netq setup node`, and the check with which its line begins. */
export function registerNodeSetupRoutes(server: FastifyInstance, deps: NodeSetupDeps): void {
  server.post<{ Body: JsonFlagRequest }>(INSTALL_LINE_PATH, async ({ body, raw }, reply) => {
    const { address: entered, forMs } = validateRequest(requestSchema, body, 'invalid request')
    const address = entered ?? deps.address ?? findReachableAddress(deps.paths)
    if (address === undefined) throw new ApiError(apiErrors.create('own-address-unknown'))
    const script = findServedScript(deps.paths, INSTALL_SCRIPT)
    if (!script) throw new ApiError(apiErrors.create('no-downloads'))
    // An older master would let the token work forever.
    await requireProtocol(deps, PROTOCOL_VERSIONS.configuration)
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
  server.post<{ Body: { readonly token?: unknown } }>(
    TOKEN_CHECK_PATH,
    async ({ body }): Promise<TokenCheck> => {
      const { redis, keys } = await openLocalStore(deps)
      const text = await redis.hget(keys.enrolmentTokens, hashEnrollmentToken(String(body?.token)))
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
    },
  )
}
