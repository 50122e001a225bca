import type { FastifyInstance, FastifyReply } from 'fastify'
import { findServerListProblem } from '../../../base/config/server-list-validation.ts'
import type { Logger } from '../../../base/platform/log.ts'
import { API_TOKEN_PATTERN } from '../../../base/text/net/api-token.ts'
import { parseFingerprintPrefix } from '../../../base/text/net/fingerprint.ts'
import { normalizeServerAddress } from '../../../base/text/net/ip.ts'
import { type RouteRequest, serveRoute } from '../../../http/serve-route.ts'
import { EXIT_NEEDS_CONFIRMATION } from '../../../protocol/cluster/local-api.ts'
import type { RouteInput } from '../../../protocol/core/route.ts'
import { commandResults } from '../../../protocol/messages/command-results.ts'
import { ApiError, apiErrors } from '../../../protocol/messages/errors.ts'
import { type ProgressStep, progressSteps } from '../../../protocol/messages/progress.ts'
import { siteRoutes } from '../../../settings/sites/routes.ts'
import { type Site, type SiteAccess, type SiteServer, siteSetting } from '../../../settings/sites/schema.ts'
import { ALL_SITES, LOCAL_SITE, SITE_NAME_PATTERN } from '../../../settings/sites/site-query.ts'
import { readNamedRecords } from '../../../store/settings/read.ts'
import { pollCluster } from '../../core/cluster-poll.ts'
import { createTrustCheck } from '../../core/first-contact.ts'
import { openLocalStore, replyWithCommandResults } from '../../core/forward-to-master.ts'
import { emitFinalSteps } from '../../core/progress.ts'
import { type StreamingCommand, streamSteps } from '../../core/stream-steps.ts'
import { editSection } from '../framework/edit-loop.ts'
import {
  buildNamedRecord,
  registerShowAndDeleteRoutes,
  requireSettingName,
  type SettingsDeps,
} from '../framework/named-settings.ts'
import { addRecord, replaceRecord } from '../framework/records.ts'
import { createSiteError, pinServers, requireAcceptedToken } from './verification.ts'

type SiteRequest = RouteInput<typeof siteRoutes.set>
type SiteCall = RouteRequest<typeof siteRoutes.set>

/** Registers the routes of `netq add|set|show|del site`. */
export function registerSiteRoutes(
  server: FastifyInstance,
  deps: SettingsDeps & { readonly log: Logger },
): void {
  registerShowAndDeleteRoutes(server, deps, siteSetting)
  const askForTrust = (request: SiteCall, reply: FastifyReply, presented: readonly ProgressStep[]) => {
    const run: StreamingCommand = async (emit) =>
      emitFinalSteps(emit, EXIT_NEEDS_CONFIRMATION, ...presented, progressSteps.create('site-unconfirmed'))
    return streamSteps(deps.log, reply, run, request.body)
  }
  const prepare = async (request: SiteCall) => {
    const base = buildNamedRecord(deps, request.raw, requireSettingName(request.body))
    if (!SITE_NAME_PATTERN.test(base.name) || [ALL_SITES, LOCAL_SITE].includes(base.name))
      throw createSiteError(
        'Its name must be 1 to 32 letters, digits, dots, dashes or underscores, other than all and local',
      )
    const body = request.input
    const sites = await readNamedRecords(await openLocalStore(deps), siteSetting)
    return { base, body, sites, previous: sites.find(({ name }) => name === base.name) }
  }
  serveRoute(server, siteRoutes.add, async (request, reply) => {
    const { base, body, sites, previous } = await prepare(request)
    const { name } = base
    if (previous) throw new ApiError(apiErrors.create('site-taken', { name }))
    if (body.local) {
      const named = sites.find(({ access }) => !access)?.name
      if (named) throw createSiteError(`This cluster is named ${named}. To rename it, delete that site first`)
      await editSection(deps, (context) => addRecord(context, siteSetting, base))
      return replyWithCommandResults(reply, request.body, commandResults.create('site-named', { name }))
    }
    const access = await verifyAccess(deps, request, sites, undefined)
    if (Array.isArray(access)) return askForTrust(request, reply, access)
    await editSection(deps, (context) => addRecord<Site>(context, siteSetting, { ...base, access }))
    return replyWithCommandResults(reply, request.body, ...describeSaved(name, access, body, undefined))
  })
  serveRoute(server, siteRoutes.set, async (request, reply) => {
    const { base, body, sites, previous } = await prepare(request)
    const { name } = base
    if (!previous) throw new ApiError(apiErrors.create('no-site', { name }))
    if (!previous.access) throw createSiteError(`${name} is this cluster, which needs no servers or token`)
    const others = sites.filter((site) => site !== previous)
    const access = await verifyAccess(deps, request, others, previous.access)
    if (Array.isArray(access)) return askForTrust(request, reply, access)
    const site: Site = { ...base, access }
    // No retry: the operator has not seen the servers that the other command pinned.
    if (!(await editSection(deps, (context) => replaceRecord(context, siteSetting, site, previous))))
      throw createSiteError('Another command has changed it meanwhile. Try again')
    return replyWithCommandResults(reply, request.body, ...describeSaved(name, access, body, previous.access))
  })
}

/**
 * The request must bring a token, so that the stored one can never be sent to a server that was added later.
 * @returns the access, or the fingerprints that need a confirmation before the token is sent
 */
async function verifyAccess(
  deps: SettingsDeps,
  { input: request, body }: SiteCall,
  others: readonly Site[],
  previous: SiteAccess | undefined,
): Promise<SiteAccess | ProgressStep[]> {
  const { addresses = previous?.servers.map(({ address }) => address) ?? [], token = '' } = request
  // The problems do not quote a word that may be the token.
  if (addresses.some((address) => address.includes('netq_')))
    throw createSiteError('Give the token on standard input, not on the command line')
  if (addresses.length !== 1 && addresses.length !== 3)
    throw createSiteError('Give the address of its only server, or all three, separated by commas')
  const problem = findServerListProblem(addresses, 'agent')
  if (problem) throw createSiteError(problem)
  const prefixes = request.fingerprint?.map(parseFingerprintPrefix)
  if (prefixes?.includes(undefined))
    throw createSiteError(
      'Give at least the first 8 bytes of each fingerprint, such as 0A:1B:2C:3D:4E:5F:60:71',
    )
  if (!API_TOKEN_PATTERN.test(token))
    throw createSiteError(
      'It needs an API token, at the prompt or on standard input. To create one, run at that site: netq add api-token <name> scope show,check,history',
    )
  const { servers, reachable } = await pinServers(
    addresses.map(normalizeServerAddress),
    prefixes as string[] | undefined,
    previous?.servers ?? [],
  )
  // A cluster that is listed twice would be counted twice.
  const ownPins = (await pollCluster(deps)).reports.map(({ fingerprint }) => fingerprint)
  for (const { address, fingerprint } of servers) {
    if (ownPins.includes(fingerprint))
      throw createSiteError(`${address} belongs to this cluster. To name it, run: netq add site <name> local`)
    const owner = others.find(({ access }) => access?.servers.some((one) => one.fingerprint === fingerprint))
    if (owner) throw createSiteError(`${address} belongs to site ${owner.name}`)
  }
  const presented = listUnverified(servers, request, previous).map(({ address, fingerprint }) =>
    progressSteps.create('site-server-presents', { server: address, fingerprint }),
  )
  if (!presented.every(createTrustCheck(body))) return presented
  await requireAcceptedToken(reachable, token, previous?.servers ?? [])
  return { servers, token }
}

/** Lists the servers whose fingerprint is neither pinned nor given. */
function listUnverified(
  servers: readonly SiteServer[],
  request: SiteRequest,
  previous: SiteAccess | undefined,
): SiteServer[] {
  const isPinned = (fingerprint: string) => previous?.servers.some((one) => one.fingerprint === fingerprint)
  return request.fingerprint ? [] : servers.filter(({ fingerprint }) => !isPinned(fingerprint))
}

function describeSaved(
  name: string,
  access: SiteAccess,
  request: SiteRequest,
  previous: SiteAccess | undefined,
) {
  return [
    ...listUnverified(access.servers, request, previous).map(({ address, fingerprint }) =>
      commandResults.create('site-server-pinned', { server: address, fingerprint }),
    ),
    commandResults.create('site-saved', { name }),
  ]
}
