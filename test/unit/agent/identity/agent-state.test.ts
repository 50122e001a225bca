import { expect, it } from 'vitest'
import { PersistentAgentState } from '../../../../src/agent/identity/agent-state.ts'
import { resolvePaths } from '../../../../src/base/platform/paths.ts'
import { createTempDir, recordingLog } from '../../../support/agent/helpers.ts'

const SERVERS = ['192.0.2.1', '192.0.2.2', '192.0.2.3']
const cluster = { lastAppliedSeq: 0, servers: SERVERS, clusterId: 'c1' }

function createOptions() {
  const paths = resolvePaths(createTempDir())
  return { paths, host: 'leaf01', servers: ['192.0.2.1'], machineId: 'one', log: recordingLog() }
}

it('keeps the learned servers across a restart, until the configuration changes', () => {
  const options = createOptions()
  const first = new PersistentAgentState(options)
  first.update(cluster)
  expect(new PersistentAgentState(options)).toMatchObject({
    id: first.id,
    servers: SERVERS,
    isInCluster: true,
  })
  const servers = ['192.0.2.9']
  expect(new PersistentAgentState({ ...options, servers })).toMatchObject({
    id: first.id,
    servers,
    isInCluster: false,
  })
})

it('rejects a store of another cluster, unless that cluster succeeded its own', () => {
  const state = new PersistentAgentState(createOptions())
  state.update(cluster)
  const other = { ...cluster, servers: SERVERS.toReversed(), clusterId: 'c2' }
  expect(() => state.update(other)).toThrow("does not belong to this agent's cluster c1")
  expect(state.servers).toEqual(SERVERS)
  state.update({ ...other, previousClusterIds: ['c1'] })
  expect(state.servers).toEqual(other.servers)
})
