/** Collects the tables that its arguments name, once, and prints the collection with the scripts it ran. */
import { LOCAL_NODE } from '../../../src/agent/sources/node-access.ts'
import { readTableSource } from '../../../src/agent/sources/read-source.ts'
import { linuxTables } from '../../../src/collect/linux/index.ts'
import { SnapshotCollector } from '../../../src/watch/nodes/snapshot-collector.ts'

const tables = linuxTables.filter(({ name }) => process.argv.includes(name))
const collection = await new SnapshotCollector().collect(tables)
const labNode = { ...LOCAL_NODE, skipsIdleSources: true }
const neededInLab = new Set<string>()
for (const source of tables.flatMap(({ sources }) => sources)) {
  if (source.kind !== 'exec' || !source.subject) continue
  const result = await readTableSource(source, 60_000, new AbortController().signal, labNode)
  if (!('wasSkipped' in result)) neededInLab.add(source.scriptName!)
}
process.stdout.write(JSON.stringify({ ...collection, neededInLab: [...neededInLab].sort() }), () =>
  process.exit(),
)
