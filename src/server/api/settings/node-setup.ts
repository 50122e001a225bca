import { createHash, randomBytes, X509Certificate } from 'node:crypto'
import { isIPv4 } from 'node:net'
import { join } from 'node:path'
import type { FastifyInstance } from 'fastify'
import { z } from 'zod'
import { commandResults } from '../../../contracts/messages/command-results.ts'
import { validateRequest } from '../../../contracts/messages/error-http.ts'
import { ApiError, apiErrors } from '../../../contracts/messages/errors.ts'
import { CONSOLE_PORT } from '../../../contracts/protocol/console-api.ts'
import { type JsonFlagRequest, WARNING_HEADER } from '../../../contracts/protocol/local-api.ts'
import {
  DOWNLOAD_PATH,
  INSTALL_LINE_PATH,
  INSTALL_SCRIPT,
  TOKEN_CHECK_PATH,
  type TokenCheck,
} from '../../../contracts/protocol/node-setup.ts'
import { PROTOCOL_VERSIONS } from '../../../contracts/protocol/version.ts'
import type { EnrollmentToken } from '../../../contracts/settings/named-setting.ts'
import { isInContainer } from '../../../platform/daemon/container.ts'
import { readFileIfExists, readIfRegularFile } from '../../../platform/files.ts'
import type { InstallPaths } from '../../../platform/paths.ts'
import { readEnrollmentSettings } from '../../../store/settings/read.ts'
import { hashEnrollmentToken } from '../../../store/settings/tokens.ts'
import { formatEndpoint } from '../../../text/net/endpoint.ts'
import { formatIsoSeconds } from '../../../text/parse/time.ts'
import { VERSION } from '../../../version.ts'
import { listLocalAddresses } from '../../peers/local-address.ts'
import { openLocalStore, replyWithCommandResults } from '../core/forward-to-master.ts'
import { requireProtocol } from '../core/require-protocol.ts'
import { createEnrollmentToken } from './enrollment.ts'
import type { SettingsDeps } from './named-settings.ts'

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
    const { address = deps.address ?? guessAddress(), forMs } = validateRequest(
      requestSchema,
      body,
      'invalid request',
    )
    const script = readFileIfExists(join(deps.paths.downloads, INSTALL_SCRIPT))
    if (!script?.includes(`\nVERSION=${VERSION}\n`)) throw new ApiError(apiErrors.create('no-downloads'))
    // An older master would let the token work forever.
    await requireProtocol(deps, PROTOCOL_VERSIONS.configuration)
    const { choice: enrollment } = await readEnrollmentSettings(await openLocalStore(deps))
    const [key, created] = [readConsoleKeyPin(deps.paths), Date.now()]
    const [name, until] = [`setup-${randomBytes(3).toString('hex')}`, created + forMs]
    const token = await createEnrollmentToken(deps, {
      name,
      created,
      until,
      by: `${deps.resolveUser(raw)} on ${deps.self}`,
    })
    const url = `https://${formatEndpoint(address, CONSOLE_PORT)}${DOWNLOAD_PATH}${INSTALL_SCRIPT}`
    const steps = [
      `k=${key} f=$(mktemp)`,
      `trap 'rm "$f"' EXIT`,
      `curl -fgksSo "$f" --pinnedpubkey $k '${url}'`,
      `echo "${createHash('sha256').update(script).digest('hex')} *$f" | sha256sum -c --quiet`,
      `echo ${token} | sh "$f" ${address} $k`,
    ]
    const facts = { name, address, until: formatIsoSeconds(until) }
    const line = commandResults.create('install-line', { line: `(${steps.join(' && ')})` })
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

/** The addresses inside a container are not those at which it is published. */
function guessAddress(): string {
  const own = isInContainer() ? [] : listLocalAddresses().filter((one) => !/^(127\.|::1$)/.test(one))
  const address = own.find(isIPv4) ?? own[0]
  if (address === undefined) throw new ApiError(apiErrors.create('own-address-unknown'))
  return address
}

/** In curl's format, for the certificate that http/https-certificates.ts selects on the console's port. */
function readConsoleKeyPin(paths: InstallPaths): string {
  const [pem = ''] = [paths.installedCertificate, paths.generatedCertificate, paths.httpsCertificate].flatMap(
    (path) => readIfRegularFile(path) ?? [],
  )
  const key = new X509Certificate(pem).publicKey.export({ type: 'spki', format: 'der' })
  return `sha256//${createHash('sha256').update(key).digest('base64')}`
}
