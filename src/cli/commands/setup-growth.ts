/** The step of `netq setup` that grows one server to three. */

import type { QueryArguments } from '../../tables/core/table.ts'

const GROWTH_QUESTION = 'For a cluster, its three addresses, this one first (Enter to skip):'

/** Resolves to the commands that end the setup if it grows the server, and otherwise to none. */
export async function planGrowth(
  args: QueryArguments,
  ask: (question: string) => Promise<string>,
): Promise<string[][]> {
  const servers = args.addresses ?? (await ask(GROWTH_QUESTION))
  if (!servers) return []
  return [['config', 'ts', 'add', 'server', ...String(servers).split(/[\s,]+/)]]
}
