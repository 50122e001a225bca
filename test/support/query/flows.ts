import { parseIntentFile } from '../../../src/admin/uploads/intent-file.ts'
import { reachabilityCheck } from '../../../src/checks/reachability.ts'
import { prepareComparison } from '../../../src/query/checks/compare-with-earlier.ts'
import { runChecks } from '../../../src/query/checks/run.ts'
import { AlertPipeline } from '../notifier/alert-pipeline.ts'
import { NOW, show } from './fake-reader.ts'

export const WEB = '10.1.1.101'
export const DATABASE = '10.1.2.101'

export const parseRule = async (rule: string) =>
  (await parseIntentFile('intent.yml', `rules: {db: {${rule}}}`)).rules

export const putSocket = (network, hostname, kind, address = null, port = null, peer = null) =>
  network.put('socket', hostname, { kind, address, peer, port })

/** Runs a query with these rules, and an empty record of outages. */
export async function ask(network, question, rules = [], args = {}, hostname = undefined) {
  const outages = async () => ({ outages: new Map(), gaps: new Map(), recordedUntil: NOW })
  const request = { question, hostname, args: { json: true, ...args } }
  const sources = { intent: async () => rules, outages }
  const { body } = await show(request, network.reader(), NOW, undefined, [], undefined, sources)
  return request.args.json ? JSON.parse(body) : body
}

export const listFlows = async (network, rules = []) =>
  (await ask(network, 'flows', rules)).flows.map(({ name, state, reason }) => `${name} ${state}: ${reason}`)

export function watchFlows(network, rules = []) {
  const pipeline = Object.assign(new AlertPipeline(network), { rules, isDated: true })
  pipeline.tables = [...pipeline.tables, 'neighbor', 'mac', 'ruleset', 'socket', 'flow-probe']
  return pipeline.run(5)
}

export async function compareNetworks(before, after, rules = []) {
  const checks = [await reachabilityCheck.prepare({ intent: async () => rules })]
  const run = (network) =>
    runChecks(checks, { args: {} }, { store: network.reader(), acceptances: async () => [] }, NOW)
  return prepareComparison(checks, await run(before))(await run(after)).map(({ change }) => change)
}
