import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { runCheck } from '../../../support/limits.ts'
import { FakeNetwork } from '../../../support/query/fake-network.ts'
import { traceProbe } from '../../../support/query/traced-probes.ts'

/** Reads the rows and the outcomes of real packets that the machines test of this name has recorded. */
function readRecording(name: string) {
  const text = readFileSync(join(import.meta.dirname, `../../../fixtures/firewalls/${name}.jsonl`), 'utf8')
  const lines = text
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line))
  const network = new FakeNetwork()
    .node('client')
    .node('router')
    .node('server')
    .drop('link', () => true)
  for (const { table, hostname, row } of lines) if (table) network.put(table, hostname, row)
  return { network, flows: lines.filter(({ probe }) => probe) }
}

it.each(['ufw', 'firewalld', 'docker'])('decides every flow under the default rules of %s', async (name) => {
  const { network, flows } = readRecording(name)
  expect(flows).toHaveLength(60)
  for (const { probe, outcome } of flows)
    expect((await traceProbe(network, probe)).outcomes, JSON.stringify(probe)).toEqual([outcome])
})

it("fails `never` for a container that is reached only through Docker's published port", async () => {
  const rule = { name: 'private', kind: 'never', sources: ['client'], targets: ['10.2.0.2'] } as const
  const { failedNodes } = await runCheck(readRecording('docker').network, 'reachability', {}, [rule])
  expect(failedNodes).toMatchObject([
    { reason: expect.stringContaining('through 10.1.0.1 TCP port 4443: router translates the destination') },
  ])
})
