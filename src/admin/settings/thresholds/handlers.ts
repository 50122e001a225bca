import type { FastifyInstance } from 'fastify'
import { truncatePrintable } from '../../../base/text/format/table.ts'
import { serveRoute } from '../../../http/serve-route.ts'
import { type CommandResult, commandResults } from '../../../protocol/messages/command-results.ts'
import { ApiError, apiErrors } from '../../../protocol/messages/errors.ts'
import { queryWarnings } from '../../../protocol/messages/query-warnings.ts'
import { buildCoverageWarnings } from '../../../settings/thresholds/coverage.ts'
import { OBJECT_KINDS } from '../../../settings/thresholds/events.ts'
import { addThresholdRoute, deleteThresholdRoute } from '../../../settings/thresholds/routes.ts'
import type { ThresholdRule } from '../../../settings/thresholds/schema.ts'
import { readControlHash } from '../../../store/migrations/read.ts'
import { readCoverage } from '../../../store/read/threshold-coverage.ts'
import { readIntegrationNames } from '../../../store/settings/read.ts'
import { openLocalStore, replyWithCommandResults } from '../../core/forward-to-master.ts'
import { checkHostPatterns, readAgents } from '../../core/host-patterns.ts'
import { editSection } from '../framework/edit-loop.ts'
import type { SettingsDeps } from '../framework/named-settings.ts'
import { channelsSection } from '../notifier/section.ts'
import { splitScope } from './edit.ts'
import { addRule, deleteRule, updateRule } from './section.ts'
import { listUnreachedChannels } from './unreached-channels.ts'

/** Registers `netq add tca` and `netq del tca`. netqd answers `netq show tca`. */
export function registerThresholdRoutes(server: FastifyInstance, deps: SettingsDeps): void {
  serveRoute(server, addThresholdRoute, async ({ input: request, raw }, reply) => {
    requireChannels(request.channels ?? [], await readIntegrationNames(await openLocalStore(deps)))
    const selections = await checkHostPatterns(
      deps,
      request.scope === undefined ? [] : splitScope(request.scope).slice(0, 1),
    )
    const by = `${deps.resolveUser(raw)} on ${deps.self}`
    const rule = await editSection(deps, (context) =>
      request.tcaId === undefined
        ? addRule(context, request, by)
        : updateRule(context, request.tcaId, request, by),
    )
    return replyWithCommandResults(
      reply,
      { json: request.json === true },
      ...describeSaved(rule),
      ...selections,
      // The rule is saved, so a failed read must not fail the command.
      ...(rule.isActive ? await describeUnreached(deps, rule).catch(() => []) : []),
      ...(rule.isActive ? await describeMatches(deps, rule).catch(() => []) : []),
    )
  })
  serveRoute(server, deleteThresholdRoute, async ({ body, input }, reply) => {
    const name = truncatePrintable(input.name)
    const result = await editSection(deps, (context) => deleteRule(context, name))
    return replyWithCommandResults(reply, body, result)
  })
}

function requireChannels(channels: readonly string[], integrations: readonly string[]): void {
  const name = channels.find((channel) => !integrations.includes(channel))
  if (name !== undefined)
    throw new ApiError(apiErrors.create('no-tca-channel', { name, known: integrations.toSorted() }))
}

function describeSaved({ name, channels, severity, isActive }: ThresholdRule): CommandResult[] {
  return [
    commandResults.create('tca-saved', { name }),
    isActive
      ? commandResults.create('tca-routing', { name, channels, severity: severity.toLowerCase() })
      : commandResults.create('tca-inactive', { name }),
  ]
}

async function describeUnreached(deps: SettingsDeps, rule: ThresholdRule): Promise<CommandResult[]> {
  const stored = await readControlHash(await openLocalStore(deps), channelsSection.hash)
  const channels = listUnreachedChannels(rule, channelsSection.read(stored, { settings: stored }))
  return channels.length > 0 ? [commandResults.create('tca-unreached', { name: rule.name, channels })] : []
}

async function describeMatches(deps: SettingsDeps, rule: ThresholdRule): Promise<CommandResult[]> {
  const [coverage] = await readCoverage(
    await openLocalStore(deps),
    [rule],
    await readAgents(deps),
    Date.now(),
  )
  const { event, matches: count, examples } = coverage!
  const warnings = buildCoverageWarnings(coverage!).map((warning) =>
    commandResults.create('tca-warning', { warning: queryWarnings.format(warning) }),
  )
  if (!event || count === 0) return warnings
  return [
    commandResults.create('tca-matches', { count, noun: OBJECT_KINDS[event.object].noun, examples }),
    ...warnings,
  ]
}
