/** The step of `netq setup` that grows one server to three. */

import { findServerListProblem } from '../../config/server-list-validation.ts'
import { UserError } from '../../contracts/messages/exit-status.ts'
import type { QueryArguments } from '../../tables/core/table.ts'

const GROWTH_QUESTION = 'For a cluster, its three addresses, this one first (Enter to skip):'

/** Resolves to the commands that end the setup if it grows the server, and otherwise to none. */
export async function planGrowth(
  args: QueryArguments,
  ask: (question: string) => Promise<string>,
): Promise<string[][]> {
  let answer = String(args.addresses ?? (await ask(GROWTH_QUESTION)))
  while (answer !== '') {
    const addresses = answer.split(/[\s,]+/)
    const problem = findServerListProblem(addresses, 'ts')
    if (problem === undefined) return [['setup', 'join', ...addresses]]
    if (args.addresses !== undefined) throw new UserError(`${problem}. Nothing was changed.`)
    answer = await ask(`${problem}.\n${GROWTH_QUESTION}`)
  }
  return []
}
