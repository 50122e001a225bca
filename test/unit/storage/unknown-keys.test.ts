import { readFileSync, writeFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import {
  ensureSecrets,
  readAdminPassword,
  readServiceSecrets,
  repairSecrets,
} from '../../../src/base/config/secrets.ts'
import { ClusterState } from '../../../src/cluster/peers/cluster-state.ts'
import {
  createLog,
  createRootWith,
  readJson,
  readTree,
  restartAgent,
  writeWithParents,
} from '../../support/format-fixtures.ts'

const later = { nested: [{ deep: true }] }

function addKey(path: string): void {
  writeFileSync(path, JSON.stringify({ later, ...readJson(path) }))
}

/** A cluster.json with an unknown key at the top and in each record. */
function loadExtendedState() {
  const paths = createRootWith('cluster-state')
  const known = readJson(paths.clusterState)
  const extended = { ...known, later }
  for (const name of ['desired', 'proposal', 'left', 'vote']) extended[name] = { ...known[name], later }
  for (const path of [paths.clusterState, paths.clusterStateCopy])
    writeWithParents(path, JSON.stringify(extended))
  const state = new ClusterState(paths)
  state.load((message) => expect.unreachable(message))
  return { paths, known, extended, state }
}

test('unknown keys of cluster.json are accepted at any depth, and are not passed on to peers', () => {
  const { known, state } = loadExtendedState()
  const { desired, proposal, left, vote } = state
  expect({ desired, proposal, left, vote, pins: known.pins }).toEqual(known)
})

test('unknown keys survive a rewrite while their record is the same', () => {
  const { paths, extended, state } = loadExtendedState()
  state.setPin('192.0.2.3', 'CD')
  state.setDesired({ ...state.desired!, formed: false })
  state.cancelProposal('p1', '192.0.2.2')
  for (const path of [paths.clusterState, paths.clusterStateCopy])
    expect(readJson(path)).toEqual({
      ...extended,
      pins: { ...extended.pins, '192.0.2.3': 'CD' },
      desired: { ...extended.desired, formed: false },
      proposal: { ...extended.proposal, cancelled: '192.0.2.2' },
    })
})

test('unknown keys go with the record that is replaced; those at the top stay', () => {
  const { paths, known, state } = loadExtendedState()
  const desired = { ...known.desired, generation: 4 }
  const proposal = { ...known.proposal, id: 'p2' }
  const vote = { epoch: 8, to: '192.0.2.3' }
  state.setDesired(desired)
  state.propose(proposal)
  state.voteFor(vote.epoch, vote.to)
  expect(readJson(paths.clusterState)).toEqual({
    ...known,
    desired,
    proposal,
    vote,
    left: { ...known.left, later },
    later,
  })
  state.leave()
  expect(readJson(paths.clusterState)).toEqual({ pins: known.pins, vote, later })
})

test('a corrupt key name does not pass for an unknown key: the file is repaired from its copy', () => {
  const { paths, known, extended } = loadExtendedState()
  writeFileSync(
    paths.clusterState,
    readFileSync(paths.clusterState, 'utf8').replace('"desired"', '"desirad"'),
  )
  const log = createLog()
  const state = new ClusterState(paths)
  state.load(log.warning)
  expect(log.lines).toEqual([expect.stringContaining('was corrupt and has been restored')])
  expect(state.desired).toEqual(known.desired)
  expect(readJson(paths.clusterState)).toEqual(extended)
})

test('the secret files are read with unknown keys, and are not rewritten', () => {
  const paths = createRootWith('secrets', 'service-secrets', 'admin-password')
  for (const path of [paths.secrets, paths.serviceSecrets, paths.adminPassword]) addKey(path)
  const before = readTree(paths.root)
  repairSecrets(paths, (message) => expect.unreachable(message))
  const { key, prefix, reader, notifier } = ensureSecrets(paths)
  expect(key).toBe('01'.repeat(32))
  expect(readServiceSecrets(paths)).toEqual({ prefix, reader, notifier })
  expect(readAdminPassword(paths)).toBe(readJson(paths.adminPassword).password)
  expect(readTree(paths.root)).toMatchObject(before)
})

test('the agent keeps its identity and unknown keys of agent.json', async () => {
  const paths = createRootWith('agent-state')
  addKey(paths.agentState)
  const before = readJson(paths.agentState)
  await restartAgent(paths, before.configured)
  expect(readJson(paths.agentState)).toEqual({ ...before, names: { of: 'machine-1', hosts: ['leaf01'] } })
})
