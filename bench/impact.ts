import { readPid, readUsage } from '../lab/cluster/process-usage.ts'
import type { QueryRequest } from '../src/protocol/cluster/local-api.ts'
import { checkSpecs } from '../src/protocol/query/check-specs.ts'
import { builtinQueries } from '../src/protocol/query/specs.ts'
import { toListItems } from '../src/tables/core/table.ts'
import { sendQuery } from './checks.ts'
import { Clos } from './clos.ts'
import type { Bench } from './report.ts'
import { learnBaseline, withSeededServer } from './seeded-server.ts'

const TARGET_MS = 300

/**
 * A superspine has one link to each pod, so the loss of a spine takes a withdrawal. A leaf has its own
 * subnet.
 */
const FAILURES = [
  { label: 'show impact of a superspine', hostname: 'super1', args: {}, expected: 'survives' },
  { label: 'show impact of a spine', hostname: 'spine2-1', args: {}, expected: 'reconvergence' },
  { label: 'show impact of a leaf', hostname: 'leaf2-1', args: {}, expected: 'cut' },
  {
    label: 'show impact of an uplink',
    hostname: 'leaf2-1',
    args: { 'physical-port': 'swp51' },
    expected: 'reconvergence',
  },
]

export const impact: Bench = {
  usage: '  impact [trials]       show impact and check redundancy on a Clos network of 1,000 nodes',
  comparison: 'repeated',
  async run(options, report) {
    await withSeededServer(new Clos().generateTables(), options, report, async (seeded) => {
      const { server, writer } = seeded
      const netqd = readPid(server, 'netqd')
      const time = async (label: string, request: QueryRequest) => {
        const startedAt = performance.now()
        const before = readUsage(netqd).cpuSeconds
        const response = await sendQuery(server, { ...request, args: { ...request.args, json: true } })
        report.add(label, 'ms', performance.now() - startedAt)
        report.add(`${label}, netqd CPU`, 'ms', 1000 * (readUsage(netqd).cpuSeconds - before))
        return response
      }
      const check = async (label: string, expected: string) => {
        const { verdict } = await time(`check redundancy, ${label}`, {
          question: checkSpecs.redundancy.name,
          args: {},
        })
        if (verdict !== expected) report.fail(`check redundancy, ${label}: ${verdict}`)
      }
      // This also loads the model, as the checks behind alerts do on a master.
      await learnBaseline(seeded)
      const route = await writer.find('leaf1-2', 'route', {
        vrf: 'default',
        prefix: '10.0.3.232/32',
        type: 'unicast',
        metric: 20,
      })
      const single = { ...route, nexthops: toListItems(route.nexthops).slice(0, 1) }
      const port = await writer.find('leaf1-2', 'link', { interface: 'swp16' })
      const uplink = await writer.find('leaf1-2', 'link', { interface: 'swp54' })
      for (let n = 0; n < (options.trials ?? 5); n++) {
        await writer.write('leaf1-2', 'route', route, single)
        await check('after a route has changed', 'failed')
        await writer.write('leaf1-2', 'route', single, route)
        await writer.write('leaf1-2', 'link', port, { ...port, state: n % 2 ? 'up' : 'down' })
        await check('after an access port has changed', 'passed')
        for (const state of ['down', 'up']) {
          await writer.write('leaf1-2', 'link', uplink, { ...uplink, state })
          await sendQuery(server, { question: checkSpecs.reachability.name, args: { json: true } })
          await check('after an uplink has changed', 'passed')
        }
        for (const { label, expected, ...request } of FAILURES) {
          const { result } = await time(label, { question: builtinQueries.impact.name, ...request })
          if (result !== expected) report.fail(`${label}: ${result}`)
        }
      }
      for (const { label } of FAILURES)
        report.target(`${label}, median`, report.quantile(label, 0.5), TARGET_MS, 'ms')
      report.note(`peak memory of netqd: ${readUsage(netqd).peakResidentBytes >> 20} MiB`)
    })
  },
}
