import type { FastifyInstance } from 'fastify'
import { ApiError, apiErrors } from '../../../model/messages/errors.ts'
import { commandResults, formatCommandResults } from '../../../model/messages/results.ts'
import type { JsonRequest, SuppressionRequest } from '../../../model/protocol/local-api.ts'
import { checkNames } from '../../../model/queries/check-specs.ts'
import { TOKEN_NAME_PATTERN } from '../../../model/settings/api-token.ts'
import { compileFailureMatcher, type Suppression } from '../../../model/settings/suppression.ts'
import { errorMessage } from '../../../platform/log.ts'
import { readSuppressions } from '../../../store/settings/suppressions.ts'
import { formatAge } from '../../../text/format/duration.ts'
import { formatTable, toPrintable } from '../../../text/format/table.ts'
import { formatIsoSeconds } from '../../../text/parse/time.ts'
import { type LocalStoreDeps, openLocalStore, replyFromLocalStore } from '../core/master-forward.ts'
import {
  describeRequester,
  registerDeleteRoute,
  requireSettingName,
  type SettingsDeps,
  writeSetting,
} from './api-tokens.ts'

/** The longest pattern, in letters. */
const LONGEST = 253

/** `netq config ts add|show|del suppression`. */
export function registerSuppressionRoutes(server: FastifyInstance, deps: SettingsDeps): void {
  server.post<{ Body: SuppressionRequest }>('/v1/suppressions/add', async (request, reply) => {
    const suppression = suppressionIn(request.body, describeRequester(deps, request.raw), Date.now())
    const { name } = suppression
    const outcome = await writeSetting(deps, { do: 'add-suppression', suppression })
    if (outcome === 'TAKEN') throw new ApiError(apiErrors.create('suppression-taken', { name }))
    if (outcome === 'FULL') throw new ApiError(apiErrors.create('many-suppressions'))
    const facts = { name, check: suppression.check, end: endOf(suppression) }
    return reply
      .type('text/plain')
      .send(formatCommandResults(request.body, [commandResults.create('suppression-added', facts)]))
  })
  registerDeleteRoute(server, deps, '/v1/suppressions/delete', [
    'del-suppression',
    'no-suppression',
    'suppression-deleted',
  ])
  server.post<{ Body: JsonRequest }>('/v1/suppressions/show', async (request, reply) => {
    const all = await listSuppressions(deps)
    const view = { json: () => suppressionsJson(all), text: () => suppressionsText(all, Date.now()) }
    return replyFromLocalStore(deps, reply, request.body, view)
  })
}

/** Those that this server's copy has. Rejects if its Redis does not answer. */
export async function listSuppressions(deps: LocalStoreDeps): Promise<Suppression[]> {
  return readSuppressions(await openLocalStore(deps))
}

function suppressionIn(body: SuppressionRequest, by: string, created: number): Suppression {
  const name = requireSettingName(body)
  const { check, tests, hostname, about, forMs } = body
  const patterns = [tests, hostname, about].filter((item) => item !== undefined)
  if (!checkNames.some((item) => item === check))
    throw new ApiError(apiErrors.create('no-check', { check: String(check), known: checkNames }))
  const isRight =
    TOKEN_NAME_PATTERN.test(name) &&
    patterns.every((item) => typeof item === 'string' && item.length <= LONGEST) &&
    (forMs === undefined || (Number.isSafeInteger(forMs) && forMs > 0))
  if (!isRight) throw new ApiError(apiErrors.create('bad-suppression'))
  try {
    compileFailureMatcher(about ?? '')
  } catch (error) {
    throw new ApiError(
      apiErrors.create('bad-argument', {
        problem: `${toPrintable(errorMessage(error))}. Nothing was changed.`,
      }),
    )
  }
  return {
    ...{ name, created, by, check },
    ...(tests === undefined ? {} : { tests }),
    ...(hostname === undefined ? {} : { hostname }),
    ...(about === undefined ? {} : { about }),
    ...(forMs === undefined ? {} : { until: created + forMs }),
  }
}

const endOf = ({ until }: Suppression) =>
  until === undefined ? 'the failure changes' : formatIsoSeconds(until)

function suppressionsJson(all: readonly Suppression[]) {
  return {
    suppressions: all.map(
      ({ created, until, tests = null, hostname = null, about = null, name, check, by }) => ({
        ...{ name, check, tests, hostname, about, by, created: created / 1000 },
        until: until === undefined ? null : until / 1000,
      }),
    ),
  }
}

function suppressionsText(all: readonly Suppression[], now: number): string {
  if (all.length === 0) return 'No suppressions exist: checks report all failures.\n'
  const rows = all.map((item) => [
    ...[item.name, item.check, item.tests ?? '*', item.hostname ?? '*', item.about ?? '*'],
    item.until !== undefined && item.until <= now ? 'expired' : endOf(item),
    ...[`${formatAge(now - item.created)} ago`, item.by],
  ])
  return formatTable(['Name', 'Check', 'Tests', 'Hostname', 'About', 'Until', 'Made', 'By'], rows)
}
