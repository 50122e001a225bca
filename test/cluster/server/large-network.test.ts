/** Every query on a network of over 300 nodes. Loops and caches can hang or leak only from such a size on. */
import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { RoutedClos } from '../../../bench/routed-clos.ts'
import { seedStore } from '../../../bench/seed-store.ts'
import { readPid } from '../../../lab/cluster/process-usage.ts'
import { runNetqInProcess } from '../../../lab/cluster/run-cli.ts'
import { LabServer } from '../../../lab/cluster/server.ts'
import { removeFolder } from '../../../lab/util/cleanup.ts'
import { getRestRoutes } from '../../../src/query/rest/routes.ts'
import { freshAddresses } from '../../support/addresses.ts'
import { requiredArgs } from '../../support/required-args.ts'
import { until } from '../../support/until.ts'

/** For each thread. A query that loops while it allocates ends netqd, instead of the machine. */
const MAX_HEAP_MIB = 384
const FLOWS = 300
const network = new RoutedClos({ pods: 2, leavesPerPod: 12, supersPerPlane: 1, hostsPerLeaf: 12 })

/** The arguments that must name something in this network. */
const WORDS = {
  trace: '172.16.9.11 from host2-1-1',
  'trace-history': '172.16.9.11 from host2-1-1 between 5s and now',
  diff: '5s now',
}
const SUBJECTS = { impact: 'spine1-1' }
/** This server has no InfluxDB. */
const NEEDS_INFLUXDB = /^(interface-(stats|rates)|(resource|dom)-series)$/

let server: LabServer
let netqdPid: number
const netq = (line: string) => runNetqInProcess(line.trim().split(/ +/), { NETQ_ROOT: server.paths.root })

beforeAll(async () => {
  const root = mkdtempSync(join(tmpdir(), 'large-'))
  server = new LabServer('ts01', freshAddresses()[0], root, [], {
    NODE_OPTIONS: `--max-old-space-size=${MAX_HEAP_MIB}`,
  })
  await server.start()
  await seedStore(server, network.generateTables(FLOWS))
  await server.services.start('netq-history')
  await until('the history has begun', async () => (await netq('show agents around 6s')).status === 0)
  expect(await netq(`change begin ${requiredArgs['change-report']!.words}`)).toMatchObject({ err: '' })
  netqdPid = readPid(server, 'netqd')
})
afterAll(async () => {
  await server.stop()
  await removeFolder(server.paths.root)
})

const queries = [...getRestRoutes()].filter(([question]) => !NEEDS_INFLUXDB.test(question))

test('the network has several hundred nodes', async () => {
  expect(JSON.parse((await netq('show agents json')).out).agents).toHaveLength(324)
})

test.each(queries)('%s answers twice', async (question, { line }) => {
  const keywords = line.usage.replace(/ all\|.*/, '').replace(/ [[(<].*/, '')
  const words = WORDS[question] ?? requiredArgs[question]?.words ?? ''
  for (const _ of ['cold', 'cached']) {
    const { out, err } = await netq(`${SUBJECTS[question] ?? ''} ${keywords} ${words} json`)
    expect(out, err).toMatch(/^[[{]/)
    // Only the JSON of an error has its exit status.
    expect(JSON.parse(out), out.slice(0, 500)).not.toHaveProperty('exit')
    expect(out).not.toContain('"cut-short"')
  }
  expect(readPid(server, 'netqd')).toBe(netqdPid)
})
