import { expect, it } from 'vitest'
import { getConnectionStatus, type LocalAgentState } from '../../../../src/cli/commands/agent-status.ts'
import type { AgentStatusFile } from '../../../../src/protocol/cluster/local-api.ts'

const SERVER = '10.0.0.5'

const running = (status: Partial<AgentStatusFile>): LocalAgentState => ({
  pid: 1,
  status: { state: 'connected', servers: [SERVER], tried: {}, ...status } as AgentStatusFile,
})
const tried = { [SERVER]: { why: 'store is full', at: 1 } }

it.each<[string, string, LocalAgentState]>([
  ['agent not running', 'agent not running', {}],
  [
    'not known: the agent has not said anything yet',
    'unknown: the agent has not reported its status yet',
    { pid: 1 },
  ],
  ['not used now', 'not in use', running({ servers: [] })],
  ['connected (master)', 'connected (master)', running({ master: SERVER })],
  ['store is full', 'store is full', running({ tried })],
  ['refuses: store is full', 'rejected: store is full', running({ state: 'refused', tried })],
  ['not asked yet', 'not contacted yet', running({})],
  [
    'not known: the agent is searching for the master',
    'unknown: the agent is searching for the master',
    running({ state: 'searching' }),
  ],
])('keeps the JSON status "%s" stable, and shows "%s" as text', (json, text, state) => {
  expect(getConnectionStatus(state, SERVER, true).status).toBe(json)
  expect(getConnectionStatus(state, SERVER).status).toBe(text)
})
