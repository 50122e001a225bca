import { ApiError, apiErrors } from '../../model/messages/errors.ts'
import { EXIT } from '../../model/messages/exit.ts'
import { type Warning, warningsToJson } from '../../model/messages/warnings.ts'
import { builtinQueries } from '../../model/queries/specs.ts'
import { buildReplicaWarnings } from '../../store/read/staleness.ts'
import { parseMacArgument, parseVlanArgument, stringArgument } from '../../tables/core/filters.ts'
import { isRoutable, normalizeIp, parsePrefix } from '../../text/net/ip.ts'
import { Evidence } from '../checks/engine/snapshot.ts'
import { buildHostWarnings, createHostFilter, type QueryHandler, type QueryParams } from '../core/handler.ts'
import {
  createEnumSchema,
  type JsonSchema,
  messageJsonSchema,
  nullableNumberSchema,
  nullableStringSchema,
  numberSchema,
  type ResultSchema,
  stringSchema,
  timestampSchema,
} from '../core/json-schema.ts'
import { mtuOf, type Path } from './path.ts'
import { screenOf, summaryOf } from './render.ts'
import { Gathering } from './snapshot-loader.ts'
import { type Traced, trace, traceBack, type Way } from './trace.ts'

type Verdict = Path['end']['verdict']
const VERDICTS: readonly Verdict[] = ['delivered', 'dropped', 'unknown']
const EXIT_OF: Readonly<Record<Verdict, number>> = {
  delivered: EXIT.success,
  dropped: EXIT.negative,
  unknown: EXIT.indeterminate,
}

/** Where packets go, and where they end. A host before `trace` asks for the ways by it alone. */
export const traceQuestion: QueryHandler = {
  name: builtinQueries.trace.name,
  command: { line: builtinQueries.trace, records: records() },
  hasVerdict: true,
  async execute(asked, { store }, at) {
    const [agents, health] = await Promise.all([store.agents(), store.health()])
    const gathering = new Gathering(await Evidence.read([], store, agents, health, at), store)
    const fits = createHostFilter(asked.hostname)
    const by = (traced: Traced): Traced => ({
      ...traced,
      paths: traced.paths.filter(({ hops }) => hops.some(({ hostname }) => fits(hostname))),
    })
    const way = wayOf(asked)
    const both = await gathering.through(async (network) => {
      const there = await trace(network, way)
      return asked.args.bidir === true ? [there, await traceBack(network, there)].map(by) : [by(there)]
    })
    const named = agents.filter(({ hostname }) => fits(hostname))
    const notes = [...buildReplicaWarnings(health, at), ...buildHostWarnings(named, asked.hostname, health)]
    return {
      ...(asked.args.json === true ? { json: traceJson(both, notes, at) } : { text: screensOf(both, asked) }),
      notes,
      exit: EXIT_OF[verdictOf(both)],
    }
  },
}

function wayOf({ args }: QueryParams): Way {
  const [from, vrf, mac] = [
    stringArgument(args, 'source') ?? '',
    stringArgument(args, 'vrf'),
    parseMacArgument(args),
  ]
  const ip = normalizeIp(stringArgument(args, 'ip') ?? '')
  const address = parsePrefix(ip)
  if (mac === undefined && !address) throw new ApiError(apiErrors.create('no-ip', { word: ip }))
  if (address && !isRoutable(address)) throw new ApiError(apiErrors.create('not-routed', { ip }))
  const to = mac === undefined ? { ip } : { mac, vlan: parseVlanArgument(args)! }
  return { from, to, ...(vrf === undefined ? {} : { vrf }) }
}

/** A way that was not looked at to its end is no way on which all is well. */
function verdictOf(traced: readonly Traced[]): Verdict {
  const ends = new Set(traced.flatMap(({ paths }) => paths.map(({ end }) => end.verdict)))
  if (ends.has('dropped')) return 'dropped'
  const isOpen = ends.has('unknown') || traced.some(({ paths, isCut }) => paths.length === 0 || isCut)
  return isOpen ? 'unknown' : 'delivered'
}

function screensOf([there, back]: readonly Traced[], { args }: QueryParams): string {
  const form = args.detail === true ? 'detail' : args.pretty === true ? 'pretty' : 'plain'
  if (!back) return screenOf(there!, form)
  return `${screenOf(there!, form)}\nAnd back to ${toOf(back)}:\n${screenOf(back, form)}`
}

const toOf = ({ to }: Traced) => ('ip' in to ? to.ip : to.mac)

function traceJson(both: readonly Traced[], notes: readonly Warning[], at: number): object {
  const [there, back] = both.map(wayRecord)
  return {
    ...warningsToJson(notes),
    verdict: verdictOf(both),
    asOf: Math.floor(at / 1000),
    ...there,
    ...(back ? { back } : {}),
    truncatedResult: both.some(({ isCut }) => isCut),
  }
}

function wayRecord(traced: Traced) {
  const { from, to, vrf = null, paths } = traced
  return {
    from,
    to: toOf(traced),
    vrf,
    vlan: 'ip' in to ? null : to.vlan,
    ...summaryOf(traced),
    paths: paths.map((path, i) => ({
      id: i + 1,
      verdict: path.end.verdict,
      mtu: mtuOf(path),
      interface: path.end.verdict === 'delivered' ? path.end.interface : null,
      errors: path.end.verdict === 'dropped' ? [path.end.why] : [],
      unknown: path.end.verdict === 'unknown' ? [path.end.why] : [],
      warnings: path.warnings,
      hops: path.hops,
    })),
  }
}

function records(): ResultSchema {
  const reasons: JsonSchema = { type: 'array', items: messageJsonSchema }
  const hop = {
    ...{
      hostname: stringSchema,
      inPort: nullableStringSchema,
      inVlan: nullableNumberSchema,
      inTunnel: nullableNumberSchema,
    },
    ...{
      outTunnel: nullableNumberSchema,
      inRouterIf: nullableStringSchema,
      inVrf: nullableStringSchema,
      route: nullableStringSchema,
    },
    ...{
      via: nullableStringSchema,
      outRouterIf: nullableStringSchema,
      outVrf: nullableStringSchema,
      outPort: nullableStringSchema,
    },
    ...{ outVlan: nullableNumberSchema, mtu: nullableNumberSchema },
  }
  return {
    name: 'paths',
    fields: {
      id: numberSchema,
      verdict: createEnumSchema(...VERDICTS),
      mtu: nullableNumberSchema,
      interface: { ...nullableStringSchema, description: 'which has the address; null: it was not reached' },
      errors: reasons,
      unknown: { ...reasons, description: 'why it is not known how the way goes on' },
      warnings: reasons,
      hops: { type: 'array', items: { type: 'object', properties: hop } },
    },
    extraFields: {
      verdict: createEnumSchema(...VERDICTS),
      asOf: timestampSchema,
      from: stringSchema,
      to: stringSchema,
      vrf: nullableStringSchema,
      vlan: nullableNumberSchema,
      ...{
        pathCount: numberSchema,
        errorCount: numberSchema,
        unknownCount: numberSchema,
        warningCount: numberSchema,
      },
      pathMtu: nullableNumberSchema,
      back: { type: 'object', description: 'with bidir: the same of the way back' },
    },
  }
}
