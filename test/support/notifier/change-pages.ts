import type { FakeNetwork } from '../query/fake-network.ts'
import { AlertPipeline } from './alert-pipeline.ts'

/** A pipeline that also follows the tables that hosts without an agent and packet filters are read from. */
export function createPipeline(network: FakeNetwork): AlertPipeline {
  const pipeline = new AlertPipeline(network)
  pipeline.tables = [...pipeline.tables, 'neighbor', 'neighbor-state', 'mac', 'rule', 'ruleset', 'vxlan']
  return pipeline
}

/** Returns the pages of a change, once the live checks have learned the healthy network. */
export async function listPages(
  create: () => FakeNetwork,
  change: (network: FakeNetwork) => FakeNetwork,
): Promise<string[]> {
  const pipeline = await createPipeline(await create().learn()).run(5)
  const { pages } = await pipeline.report(change(create())).run(25)
  return pages.filter((page) => !page.startsWith('INFO'))
}
