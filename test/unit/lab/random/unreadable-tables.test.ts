import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { readCase } from '../../../../lab/random/saved-case.ts'
import { LEARNING_MS } from '../../../../lab/random/score/scorer.ts'
import { SimulatedServer } from '../../../../lab/random/server/simulated-server.ts'
import { suspendDeadlines } from '../../../support/thorough.ts'

const FIXTURES = join(import.meta.dirname, '../../../fixtures/random/fixed')

test.each([
  ['a host bridge on a shared segment', 'bridge-on-shared-switch'],
  ['a ring of three routers', 'impact-without-lldp'],
  ['unnumbered links and bridged hosts', 'aggregate-removed-without-lldp'],
  ['NAT at the exit', 'link-to-router-without-agent-down'],
])('no check of a healthy network fails because one table cannot be read: %s', async (_, name) => {
  suspendDeadlines()
  const { trial } = readCase(join(FIXTURES, `${name}.json`))
  const server = await SimulatedServer.start(trial)
  onTestFinished(() => server.stop())
  await server.wait(LEARNING_MS)
  const failures = []
  for (const [node, { lines }] of Object.entries(trial.healthy.reports)) {
    for (const table of new Set(lines.map((line) => line.split('\t')[1]))) {
      const unreadable = { [table]: { since: trial.recordedAt, why: 'timeout' } }
      await server.receive({ [node]: { lines: [], unreadable } })
      const { checks } = await server.ask('check', 'all', 'exclude', 'agents,cluster,ntp,coverage')
      for (const { check, failed } of checks) if (failed > 0) failures.push(`${check}: ${table} of ${node}`)
    }
    await server.receive({ [node]: { ...trial.healthy.reports[node], lines: [] } })
  }
  expect(failures).toEqual([])
})
