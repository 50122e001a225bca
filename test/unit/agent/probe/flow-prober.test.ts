import { once } from 'node:events'
import { createServer } from 'node:net'
import { expect, test } from 'vitest'
import { FlowProber } from '../../../../src/agent/probe/flow-prober.ts'
import { selectFlowProbes } from '../../../../src/cluster/probes/flow-probes.ts'
import { assignmentSchema } from '../../../../src/protocol/agent/probe-assignment.ts'

test('tells an open port from a closed one, and doubts at the first failure', async () => {
  const server = createServer((socket) => socket.on('error', () => {})).listen(0, '127.0.0.4')
  await once(server, 'listening')
  const prober = new FlowProber(new AbortController().signal, () => {})
  prober.assign([
    { kind: 'flow', vrf: 'default', source: '127.0.0.1', target: '127.0.0.4', port: server.address().port },
  ])
  const states = []
  for (let i = 0; i < 5; i++) {
    prober.send(() => i < 4)
    await prober.finished
    states.push(prober.rows[0]?.state)
    server.close()
  }
  expect(states).toEqual(['ok', 'lossy', 'lossy', 'refused', undefined])
})

const RULE = {
  name: 'db',
  kind: 'reach',
  sources: ['web*'],
  targets: ['10.9.0.1'],
  protocol: 'tcp',
  ports: ['5432'],
  probe: true,
}

async function assign(rules) {
  const agents = ['web1', 'web2', 'web3', 'web4', 'db'].map((hostname) => ({
    hostname,
    labels: {},
    info: {},
  }))
  const endpoints = agents.map(({ hostname }, i) => [
    hostname,
    [{ vrf: 'default', version: 4, address: `10.0.0.${i + 1}` }],
  ])
  return selectFlowProbes(rules, agents, new Map(endpoints))
}

test('three of its sources probe a rule, and every rule gets one first', async () => {
  expect([...(await assign([RULE])).keys()].join()).toMatch(/^web\d,web\d,web\d$/)
  expect([...(await assign([{ ...RULE, sources: ['10.0.0.5'] }])).keys()]).toEqual(['db'])
  const all = [
    ...(await assign(Array.from({ length: 17 }, (_, i) => ({ ...RULE, ports: [`${i + 1}`] })))).values(),
  ]
  expect(new Set(all.flat().map(({ port }) => port)).size).toBe(16)
  expect(all.map((own) => assignmentSchema.parse(own).flows.length)).toEqual([4, 4, 4, 4])
  expect(assignmentSchema.safeParse(all.flat()).success).toBe(false)
})

test('nothing else is assigned', async () => {
  const others = [
    { probe: undefined },
    { kind: 'never' },
    { targets: ['10.9.0.0/24'] },
    { ports: ['1-9'] },
    { vrf: 'red' },
  ]
  expect((await assign(others.map((change) => ({ ...RULE, ...change })))).size).toBe(0)
})
