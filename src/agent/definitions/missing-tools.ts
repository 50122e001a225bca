/** Why a table is unreadable on a node that lacks an optional tool. Agents of every release send these. */

export const FPING_NOT_INSTALLED = 'fping is not installed (apt-get install fping)'
export const FPING_TOO_OLD = 'fping 5.0 or later is required'

/** Each is the title of one alert for all nodes. */
const TITLE_BY_REASON: ReadonlyMap<unknown, string> = new Map([
  [FPING_NOT_INSTALLED, 'nodes without fping send no probes; on each, run: apt-get install fping'],
  [FPING_TOO_OLD, 'nodes with an old fping send no probes; they need fping 5.0 or later'],
])

/** Returns the problem and its remedy, or undefined if the reason is not a missing optional tool. */
export const describeMissingTool = (reason: unknown): string | undefined => TITLE_BY_REASON.get(reason)

export const isMissingTool = (reason: unknown): boolean => TITLE_BY_REASON.has(reason)
