/**
 * A synthetic agent in its own process, which may be killed and restarted at any time. The first argument is
 * its `AgentSettings` as JSON. The message `quiet` pauses the changes and journals the current rows; `resume`
 * continues. The process exits with its parent.
 */

import { closeSync, existsSync, fstatSync, openSync, readSync } from 'node:fs'
import { RowDiffer } from '../../../src/agent/diff/differ.ts'
import { parseBatchPayload } from '../../../src/protocol/core/batch.ts'
import { findTable } from '../../../src/tables/index.ts'
import { createSyntheticAgent, FINE_GRAINED, SHORT_SEGMENTS } from '../../cluster/synthetic-agent.ts'
import type { AgentSettings } from './agent-settings.ts'
import { JournalWriter } from './journal.ts'
import { NaiveWriter } from './naive-writer.ts'
import { runSwitch } from './switch-source.ts'

/** Journal tail that is searched for the last MTU: several seconds of changes. */
const TAIL_BYTES = 256 * 1024

const settings = JSON.parse(process.argv[2]!) as AgentSettings
const { host, root, servers, kind, life } = settings
const from = readLastMtu(settings.journal) + 1
const journal = new JournalWriter(settings.journal)
journal.start(life)
const watch = {
  spooled: (batch: { prev: number; seq: number; payload: string }) => journal.spooled(batch),
  acknowledged: (seq: number, ip: string) => journal.acknowledgedBy(seq, ip),
}

if (kind === 'switch') runSwitch(settings)
else if (kind === 'agent') {
  const { agent, pause, resume, rows } = createSyntheticAgent({
    ...FINE_GRAINED,
    ...SHORT_SEGMENTS,
    host,
    root,
    servers,
    changesPerSecond: settings.changesPerSecond,
    history: { watch: () => watch },
    // Continue with the interfaces of the previous process.
    from: Math.max(0, from - 40),
    flapping: true,
    logLevel: 'info',
  })
  process.on('message', (message) => {
    if (message === 'resume') return resume()
    pause()
    const changes = new RowDiffer().full(findTable('link')!, rows()).flatMap(parseBatchPayload)
    const held = changes.filter((change) => change.op === 'S')
    journal.holds(new Map(held.map(({ table, key, row }) => [`${table}\t${key}`, row])))
  })
  agent.start()
} else {
  let row = ''
  const spooled = (batch: { prev: number; seq: number; payload: string }) => {
    row = parseBatchPayload(batch.payload).find((change) => change.op === 'P')!.row
    watch.spooled(batch)
  }
  const writer = new NaiveWriter(host, servers, { ...settings, watch: { ...watch, spooled } })
  process.on('message', async (message) => {
    if (message === 'resume') return writer.start()
    await writer.stop()
    journal.holds(new Map([['link\tswp1', row]]))
  })
  writer.start()
}
process.on('disconnect', () => process.exit())

/** Returns the highest MTU in the journal, or -1. */
function readLastMtu(path: string): number {
  if (!existsSync(path)) return -1
  const file = openSync(path, 'r')
  const bytes = Buffer.alloc(Math.min(TAIL_BYTES, fstatSync(file).size))
  readSync(file, bytes, 0, bytes.length, fstatSync(file).size - bytes.length)
  closeSync(file)
  const mtus = [...bytes.toString('utf8').matchAll(/\\"mtu\\":(\d+)/g)].map(([, mtu]) => Number(mtu))
  return mtus.length === 0 ? -1 : Math.max(...mtus)
}
