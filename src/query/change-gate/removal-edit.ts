import { planRemoval } from '../../checks/monitor/baseline-edits.ts'
import { loadReachability } from '../checks/baseline-handler.ts'
import type { QueryDataSources, QueryParams, SerializedQueryResult } from '../core/handler.ts'

/** Serves `EDIT_BASELINE_QUERY` with `change`. An acceptance that was undone meanwhile removes nothing. */
export async function executeRemovalEdit(
  { args }: QueryParams,
  sources: QueryDataSources,
  at: number,
): Promise<SerializedQueryResult> {
  const { selector } = (await sources.acceptances()).find(({ name }) => name === args.change) ?? {}
  const declared = selector?.kind === 'change' ? selector : { expect: [] }
  const reply = planRemoval(await loadReachability(sources, at), declared, String(args.name))
  return { type: 'json', body: `${JSON.stringify(reply)}\n`, warnings: [] }
}
