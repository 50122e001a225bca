import type { FastifyInstance } from 'fastify'
import { type CommandResult, commandResults } from '../../../contracts/messages/command-results.ts'
import { validateRequest } from '../../../contracts/messages/error-http.ts'
import { ApiError, apiErrors } from '../../../contracts/messages/errors.ts'
import { queryWarnings } from '../../../contracts/messages/query-warnings.ts'
import { PROTOCOL_VERSIONS } from '../../../contracts/protocol/version.ts'
import {
  openLocalStore,
  replyWithCommandResults,
  writeSetting,
} from '../../../server/api/core/forward-to-master.ts'
import { checkHostPatterns, readAgents } from '../../../server/api/core/host-patterns.ts'
import { requireProtocol } from '../../../server/api/core/require-protocol.ts'
import { readDeviceNames } from '../../../server/api/settings/decommission.ts'
import { readCoverage } from '../../../store/read/threshold-coverage.ts'
import { readIntegrationNames, readNamedRecords } from '../../../store/settings/read.ts'
import { truncatePrintable } from '../../../text/format/table.ts'
import { buildAddEdit, buildDeleteEdit, buildReplaceEdit } from '../../framework/registry.ts'
import {
  type NamedSettingRoute,
  requireSettingName,
  type SettingsDeps,
} from '../../framework/server/named-settings.ts'
import { buildCoverageWarnings } from '../coverage.ts'
import { findDefaultRule } from '../defaults.ts'
import {
  changeRule,
  createRule,
  rejectRule,
  requireThresholdEvent,
  splitScope,
  type ThresholdRequest,
  thresholdRequestSchema,
} from '../edit.ts'
import { OBJECT_KINDS } from '../events.ts'
import { type ThresholdRule, thresholdSetting } from '../schema.ts'

/** Registers `netq add tca` and `netq del tca`. netqd answers `netq show tca`. */
export function registerThresholdRoutes(server: FastifyInstance, deps: SettingsDeps): void {
  server.post('/v1/thresholds/add', async ({ body, raw }, reply) => {
    const request = validateRequest(thresholdRequestSchema, body, 'invalid threshold rule')
    await requireProtocol(deps, PROTOCOL_VERSIONS.alerts)
    const store = await openLocalStore(deps)
    const stored = await readNamedRecords(store, thresholdSetting)
    requireChannels(request.channels ?? [], await readIntegrationNames(store))
    const selections = await checkHostPatterns(
      deps,
      request.scope === undefined ? [] : splitScope(request.scope).slice(0, 1),
    )
    const by = `${deps.resolveUser(raw)} on ${deps.self}`
    const rule =
      request.tcaId === undefined
        ? await addRule(deps, request, stored, by)
        : await replaceRule(deps, request.tcaId, request, stored, by)
    return replyWithCommandResults(
      reply,
      { json: request.json === true },
      ...describeSaved(rule),
      ...selections,
      // The rule is saved, so a failed read must not fail the command.
      ...(rule.isActive ? await describeMatches(deps, rule).catch(() => []) : []),
    )
  })
  server.post<NamedSettingRoute>('/v1/thresholds/delete', async ({ body }, reply) => {
    const name = truncatePrintable(requireSettingName(body))
    await requireProtocol(deps, PROTOCOL_VERSIONS.alerts)
    const { outcome } = await writeSetting(deps, 'named', buildDeleteEdit(thresholdSetting, name))
    const isDefault = findDefaultRule(name) !== undefined
    if (outcome === 'UNKNOWN')
      throw new ApiError(apiErrors.create(isDefault ? 'default-tca' : 'no-tca', { name }))
    const result = commandResults.create(isDefault ? 'tca-reset' : 'tca-deleted', { name })
    return replyWithCommandResults(reply, body, result)
  })
}

const hasDevices = async (deps: SettingsDeps) => (await readDeviceNames(deps)).size > 0

function requireChannels(channels: readonly string[], integrations: readonly string[]): void {
  const name = channels.find((channel) => !integrations.includes(channel))
  if (name !== undefined)
    throw new ApiError(apiErrors.create('no-tca-channel', { name, known: integrations.toSorted() }))
}

async function addRule(
  deps: SettingsDeps,
  request: ThresholdRequest,
  stored: readonly ThresholdRule[],
  by: string,
): Promise<ThresholdRule> {
  const event = requireThresholdEvent(request.eventId ?? rejectRule('Give an event_id or a tca_id'))
  const numbers = stored.map(({ name }) =>
    Number(new RegExp(`^${event.id}_(\\d{1,9})$`).exec(name)?.[1] ?? 0),
  )
  // Another server may take the next number first.
  for (let number = Math.max(0, ...numbers) + 1; ; number++) {
    const name = request.name ?? `${event.id}_${number}`
    const rule = createRule({ name, created: Date.now(), by }, event, request, await hasDevices(deps))
    const { outcome } = findDefaultRule(name)
      ? { outcome: 'TAKEN' }
      : await writeSetting(deps, 'named', buildAddEdit(thresholdSetting, rule))
    if (outcome === 'OK') return rule
    if (outcome !== 'TAKEN') throw new ApiError(apiErrors.create('many-tcas'))
    if (request.name !== undefined) throw new ApiError(apiErrors.create('tca-taken', { name }))
  }
}

async function replaceRule(
  deps: SettingsDeps,
  name: string,
  request: ThresholdRequest,
  stored: readonly ThresholdRule[],
  by: string,
): Promise<ThresholdRule> {
  const previous = stored.find((rule) => rule.name === name)
  const current = previous ?? findDefaultRule(name)
  if (!current) throw new ApiError(apiErrors.create('no-tca', { name: truncatePrintable(name) }))
  const { tcaId, json, ...options } = request
  if (Object.keys(options).length === 0) rejectRule('Give an option to change, such as: threshold <value>')
  const now = Date.now()
  const rule = changeRule(previous ?? { ...current, created: now, by }, options, now, await hasDevices(deps))
  const { outcome } = await writeSetting(deps, 'named', buildReplaceEdit(thresholdSetting, rule, previous))
  if (outcome !== 'OK') throw new ApiError(apiErrors.create('tca-changed', { name }))
  return rule
}

function describeSaved({ name, channels, severity, isActive }: ThresholdRule): CommandResult[] {
  return [
    commandResults.create('tca-saved', { name }),
    isActive
      ? commandResults.create('tca-routing', { name, channels, severity: severity.toLowerCase() })
      : commandResults.create('tca-inactive', { name }),
  ]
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
