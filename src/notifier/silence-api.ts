import type { IncomingMessage } from 'node:http'
import type { FastifyInstance } from 'fastify'
import type { ZodType } from 'zod'
import { toPrintable } from '../base/text/format/table.ts'
import { formatIsoSeconds } from '../base/text/parse/time.ts'
import { serveRoute } from '../http/serve-route.ts'
import { formatRule } from '../protocol/alerts/notifications.ts'
import {
  type CommandResult,
  commandResults,
  formatCommandResults,
} from '../protocol/messages/command-results.ts'
import { addSilenceRoute, endSilenceRoute, silenceByTokenRoute } from '../protocol/notifier/routes.ts'
import { selectRuleHosts } from '../protocol/notifier/rule-hosts.ts'
import {
  findWindow,
  hasSilenceEnded,
  isSilenceActive,
  listSilenceEntries,
  type Silence,
  type SilenceJson,
  toSilence,
  toSilenceJson,
} from '../protocol/notifier/silence.ts'
import type { NotifierApiDeps } from './api.ts'
import { describeRule, vetRuleValue } from './config/rule-report.ts'
import {
  appendSilence,
  type RawNotifierSections,
  removeSilences,
  requireSilenceLimit,
} from './config/silence-edits.ts'
import {
  nodeSilenceSchema,
  ruleSilenceSchema,
  type SilenceRequest,
  unsilenceSchema,
} from './config/silence-request-schemas.ts'
import {
  buildNodeRule,
  createRefusal,
  resolveWindow,
  selectSilencesToEnd,
} from './config/silence-requests.ts'

export interface SilenceApiDeps extends NotifierApiDeps {
  resolvePerson(request: IncomingMessage): string
  /** Runs an audited change if the token has the scope `silence`. Throws ApiError otherwise. */
  runWithToken(
    call: { token: string; address: string; action: string; request: object },
    change: (user: string) => Promise<object>,
  ): Promise<object>
}

interface SilenceOutcome {
  readonly silences: readonly SilenceJson[]
  readonly results: readonly CommandResult[]
}

/** Registers the routes of `netq silence|unsilence`, and of their counterparts in the REST API. */
export function registerSilenceRoutes(server: FastifyInstance, deps: SilenceApiDeps): void {
  for (const [route, change] of [
    [addSilenceRoute, addSilence],
    [endSilenceRoute, endSilences],
  ] as const) {
    serveRoute(server, route, async ({ raw, body }, reply) => {
      const { json: _, ...request } = body ?? {}
      const { results } = await change(deps, request, deps.resolvePerson(raw))
      return reply.type('text/plain').send(formatCommandResults(body, results))
    })
  }
  serveRoute(server, silenceByTokenRoute, ({ input }) => {
    const { do: verb, ...call } = input
    return deps.runWithToken({ ...call, action: `netq ${verb}` }, async (user) => {
      const { silences, results } = await (verb === 'silence' ? addSilence : endSilences)(
        deps,
        call.request,
        user,
      )
      return { silences, results: results.map(commandResults.toMessage) }
    })
  })
}

async function addSilence(deps: SilenceApiDeps, body: object, by: string): Promise<SilenceOutcome> {
  const request = parseRequest<SilenceRequest>('rule' in body ? ruleSilenceSchema : nodeSilenceSchema, body)
  const reader = deps.local.reader()
  const nodes = await reader.agents()
  const warnings = 'rule' in request ? vetRuleValue(request.rule, nodes) : []
  const rule =
    'rule' in request
      ? Object.fromEntries([request.rule])
      : buildNodeRule(request.hostnames, request.interface, nodes)
  const now = Date.now()
  const window = resolveWindow(request, now)
  const { comment } = request
  const silence = { rule, ...window, ...(comment && { comment }), by }
  const { result: entry } = await deps.editSettings((sections, _, settledNow) => {
    const added = appendSilence(sections, silence, now, settledNow)
    requireSilenceLimit(sections)
    return added
  })
  const words = 'rule' in request ? request.rule : [request.hostnames, request.interface]
  const facts = { name: entry.name, target: toPrintable(words.join(' ').trim()), until: entry.until }
  const result = entry.weekly
    ? commandResults.create('silence-weekly', { ...facts, from: entry.from!, zone: entry.weekly })
    : entry.from && window.from > now
      ? commandResults.create('silence-scheduled', { ...facts, from: entry.from })
      : commandResults.create('silence-started', facts)
  return {
    silences: [toSilenceJson(toSilence(entry), selectRuleHosts(rule, nodes), now)],
    results: [result, ...warnings, ...(await describeRule(rule, nodes, reader))],
  }
}

async function endSilences(deps: SilenceApiDeps, body: object): Promise<SilenceOutcome> {
  const request = parseRequest(unsilenceSchema, body)
  const nodes = await deps.local.reader().agents()
  const now = Date.now()
  const { result: ended, settings } = await deps.editSettings((sections, previous) => {
    const selected = selectSilencesToEnd(listSilenceEntries(previous).map(toSilence), request, now)
    for (const silence of selected) {
      const { name } = silence
      // Finishing this week's work must not cancel the series.
      if (silence.weekly && name !== request.name && isSilenceActive(silence, now))
        skipWindow(sections, silence, now)
      else removeSilences(sections, (entry) => entry.name === name)
    }
    return selected
  })
  const silences = ended.map((silence) => toSilenceJson(silence, selectRuleHosts(silence.rule, nodes), now))
  const hosts = new Set(silences.flatMap(({ hostnames }) => hostnames))
  const remaining = settings.silences.filter(
    (one) =>
      !hasSilenceEnded(one, now) &&
      !ended.some(({ name }) => name === one.name) &&
      selectRuleHosts(one.rule, nodes).some((host) => hosts.has(host)),
  )
  const results = [
    ...ended.map(({ name }) =>
      settings.silences.some((kept) => kept.name === name)
        ? commandResults.create('silence-window-ended', { name })
        : commandResults.create('item-deleted', { what: 'silence', name }),
    ),
    ...remaining.map(({ name, rule }) =>
      commandResults.create('silence-remains', { name, rule: toPrintable(formatRule(rule)) }),
    ),
  ]
  return { silences, results }
}

function skipWindow(sections: RawNotifierSections, silence: Silence, now: number): void {
  const { from, until } = findWindow(silence, findWindow(silence, now).until)
  const entry = sections['notifier-silences']!.find(({ name }) => name === silence.name)!
  Object.assign(entry, { from: formatIsoSeconds(from!), until: formatIsoSeconds(until) })
}

function parseRequest<Request>(schema: ZodType<Request>, body: object): Request {
  const { data, error } = schema.safeParse(body)
  if (!error) return data
  throw createRefusal(
    error.issues.map(({ path, message }) => [...path, message.slice(0, 200)].join(': ')).join('. '),
  )
}
