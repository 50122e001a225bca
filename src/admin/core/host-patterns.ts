import { isLabelSelector } from '../../base/text/net/node-selector.ts'
import type { CommandResult } from '../../protocol/messages/command-results.ts'
import type { AgentRecord } from '../../protocol/read-model.ts'
import { describeSelectors, requireValidSelector } from '../../settings/labels/selectors.ts'
import { LocalStoreReader } from '../../store/read/reader.ts'
import { type LocalStoreDeps, openLocalStore } from './forward-to-master.ts'

export const readAgents = (deps: LocalStoreDeps): Promise<AgentRecord[]> =>
  new LocalStoreReader({ get: () => openLocalStore(deps) }).agents()

/**
 * Checks the hostname patterns of a setting before it is stored, and describes what its selectors select.
 * Throws ApiError if one is malformed.
 */
export async function checkHostPatterns(
  deps: LocalStoreDeps,
  patterns: readonly string[],
): Promise<CommandResult[]> {
  if (!patterns.some(isLabelSelector)) return []
  for (const pattern of patterns) requireValidSelector(pattern)
  return describeSelectors(patterns, await readAgents(deps))
}
