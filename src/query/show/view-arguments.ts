import { isViewWord, POSITIONAL_NAMES } from '../../protocol/grammar/view-words.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import type { StoreReader } from '../../protocol/read-model.ts'
import { findArgumentField, getStringArgument } from '../../tables/core/filters.ts'
import type { QueryArguments, Table, TableQuerySpec } from '../../tables/core/table.ts'
import { linkTable } from '../../tables/link/link.ts'
import { createHostFilter, type QueryParams } from '../core/handler.ts'

interface Target {
  readonly table: Table
  readonly spec: TableQuerySpec
}

const BGP_STATES: Readonly<Record<string, string>> = {
  up: 'established',
  established: 'established',
  down: 'failed',
  failed: 'failed',
  shutdown: 'shutdown',
}

/**
 * Gives `show bgp summary`, `show interfaces down` and `vrf all` the meaning that they have in other CLIs,
 * unless a selected host has an object of that name.
 */
export async function resolveViewArguments(
  target: Target,
  params: QueryParams,
  store: StoreReader,
): Promise<QueryParams> {
  let { args } = params
  for (const argument of [...POSITIONAL_NAMES, 'vrf']) {
    const word = getStringArgument(args, argument)
    if (word === undefined) continue
    const meaning = findMeaning(target, argument, word.toLowerCase())
    if (!meaning || (await hasObject(target, argument, word, params, store))) continue
    if (typeof meaning === 'string')
      throw new ApiError(apiErrors.create('bad-argument', { problem: meaning }))
    const { [argument]: _, ...others } = args
    args = { ...meaning, ...others }
  }
  return { ...params, args }
}

/** Returns the arguments that replace the word, an error message, or undefined if it can only be a name. */
function findMeaning(
  { table, spec }: Target,
  argument: string,
  word: string,
): QueryArguments | string | undefined {
  if (argument === 'vrf') return word === 'all' ? {} : undefined
  if (!spec.usage.includes(`[<${argument}>`)) return undefined
  if (isViewWord(word)) return {}
  if (argument === 'bgp-session' && Object.hasOwn(BGP_STATES, word)) return { [BGP_STATES[word]!]: true }
  if (table !== linkTable) return undefined
  if (word === 'up' || word === 'down') return { state: word }
  if (/^(counters|statistics|stats|errors)$/.test(word))
    return `There is no interface ${word}. For counters, run: netq show interface-stats`
  if (/^transceivers?$/.test(word))
    return `There is no interface ${word}. For modules, run: netq show interfaces physical module`
  return undefined
}

async function hasObject(
  { table, spec }: Target,
  argument: string,
  word: string,
  { hostname, selectedHosts }: QueryParams,
  store: StoreReader,
): Promise<boolean> {
  const hostnames = (await store.agents(createHostFilter({ hostname, selectedHosts }))).map(
    (agent) => agent.hostname,
  )
  const field = findArgumentField(table, argument)?.field
  // An interface or VRF exists even if this table has no rows for it.
  if (field === 'interface' || field === 'vrf') {
    for await (const { rows } of store.scan([linkTable.name], hostnames))
      if (rows.some(({ row }) => row[field] === word)) return true
  }
  const matches = spec.filter?.({ [argument]: word })
  for await (const { rows } of store.scan([table.name], hostnames))
    if (rows.some((stored) => matches?.(stored))) return true
  return false
}
