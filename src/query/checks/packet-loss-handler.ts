import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { formatShortList } from '../../base/text/format/short-list.ts'
import { describeCableLoss } from '../../checks/reachability/lossy-links.ts'
import {
  COUNTER_SIGNS,
  LINK_LOSS_STATES,
  type LinkSigns,
  listLinkSigns,
  PROBE_SIGNS,
  RETRANSMISSION_SIGNS,
} from '../../network/loss/link-signs.ts'
import { builtinQueries } from '../../protocol/query/specs.ts'
import { buildResultJson, defineQuery, readSelectedHosts, renderResultTable } from '../core/handler.ts'
import {
  createEnumSchema,
  nullableNumberSchema,
  nullableStringSchema,
  stringSchema,
} from '../core/json-schema.ts'
import { defineColumns, toHeaders } from '../core/result-columns.ts'
import { loadReachability } from './baseline-handler.ts'

const SCHEMA = {
  name: 'links',
  columns: defineColumns({
    hostname: 'Hostname',
    interface: 'Interface',
    peerHostname: 'Peer Hostname',
    peerInterface: 'Peer Interface',
    state: 'State',
    counters: 'Counters',
    probes: 'Probes',
    retransmissions: 'TCP',
    reason: 'Reason',
  }),
  fields: {
    hostname: stringSchema,
    interface: stringSchema,
    peerHostname: stringSchema,
    peerInterface: stringSchema,
    state: createEnumSchema(...LINK_LOSS_STATES),
    counters: createEnumSchema(...COUNTER_SIGNS),
    probes: createEnumSchema(...PROBE_SIGNS),
    retransmissions: createEnumSchema(...RETRANSMISSION_SIGNS),
    lossPercent: { ...nullableNumberSchema, description: 'By the counters of the worse direction, in steps' },
    reason: nullableStringSchema,
  },
}

function describeReason({ loss, balances }: LinkSigns): string | null {
  if (!loss) return balances.find(({ reason }) => reason)?.reason ?? null
  if (loss.counters.length > 0) return describeCableLoss(loss)
  const paths = [...loss.probes, ...loss.retransmissions]
  const pairs = paths.map(
    ({ stored: { hostname, row } }) => `${hostname} to ${row.targetHostname ?? row.target}`,
  )
  return `on the path of ${formatShortList([...new Set(pairs)])}`
}

function toRecord(signs: LinkSigns, selected: ReadonlySet<string>) {
  const { cable, state, counters, probes, retransmissions, balances } = signs
  const ends = cable.ends!
  const [near, far] = selected.has(ends[0].hostname) ? ends : ([ends[1], ends[0]] as const)
  const percents = balances.flatMap(({ lossPercent }) => lossPercent ?? [])
  return {
    ...near,
    peerHostname: far.hostname,
    peerInterface: far.interface,
    state,
    counters,
    probes,
    retransmissions,
    lossPercent: percents.length > 0 ? Math.max(...percents) : null,
    reason: describeReason(signs),
  }
}

/** Handles `show packet-loss`. A hostname selects the links of that node. */
export const packetLossHandler = defineQuery(
  builtinQueries['packet-loss'],
  SCHEMA,
  async (params, sources, at) => {
    const { agents, health, hostWarnings: warnings } = await readSelectedHosts(sources.store, params, at)
    const selected = new Set(agents.map(({ hostname }) => hostname))
    const rank = ({ state }: LinkSigns): number => LINK_LOSS_STATES.indexOf(state)
    const records = listLinkSigns(await loadReachability(sources, at), selected)
      .sort((a, b) => rank(a) - rank(b) || naturalCompare(a.cable.name, b.cable.name))
      .map((signs) => toRecord(signs, selected))
    if (params.args.json === true)
      return { json: buildResultJson({ links: records }, {}, warnings, { health, at }), warnings }
    const cells = () =>
      records.map((one) => [
        one.hostname,
        one.interface,
        one.peerHostname,
        one.peerInterface,
        one.state,
        one.counters,
        one.probes,
        one.retransmissions,
        one.reason ?? '',
      ])
    const headers = toHeaders(SCHEMA.columns)
    const table = { name: SCHEMA.name, count: records.length, headers, cells, records: () => records }
    return renderResultTable(table, params, warnings)
  },
)
