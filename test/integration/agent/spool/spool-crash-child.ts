/**
 * An agent to be killed: `node spool-crash-child.ts <directory>`. It opens the spool, reconciles it with the
 * fake store (the file `store`: one applied JSON batch per line), then appends and sends until it is killed.
 * The file `made` gets each payload after append() returns; `sent` gets each batch before the store does.
 */
import { appendFileSync, readFileSync } from 'node:fs'
import { flushCompileCache } from 'node:module'
import { join } from 'node:path'
import { Spool } from '../../../../src/agent/spool/spool.ts'
import { readFileIfExists } from '../../../../src/base/platform/files.ts'
import { createLog } from '../../../../src/base/platform/log.ts'

// A killed process would not save its compile cache for the next run.
flushCompileCache()
const directory = process.argv[2]!
const toPath = (name: string) => join(directory, name)
// A kill may tear the last line of a file, so start on a new line.
for (const name of ['made', 'sent', 'store'])
  if (!/(^|\n)$/.test(readFileIfExists(toPath(name)) ?? '')) appendFileSync(toPath(name), '\n')

const store = readFileIfExists(toPath('store')) ?? ''
let appliedSeq = 0
for (const line of store.split('\n')) {
  try {
    appliedSeq = JSON.parse(line).seq
  } catch {
    // A torn line counts as not applied.
  }
}
const capBytes = Number(readFileSync(toPath('cap'), 'utf8'))
const log = createLog('child', 'error')
const spool = Spool.open(toPath('spool'), { capBytes, segmentBytes: 700 }, log)
appendFileSync(toPath('lives'), 'x')
const random = (below: number) => Math.floor(Math.random() * below)
let count = 0
const append = () => {
  const payload = `${process.pid}.${process.hrtime.bigint()}.${++count} ${'x'.repeat(random(200))};`
  spool.append(Date.now(), payload)
  appendFileSync(toPath('made'), `${payload}\n`)
}

// Some runs append batches before reconciling, and some never reconcile.
for (let i = random(20); i > 0; i--) append()
if (random(4) > 0) {
  spool.reconcile(appliedSeq)
  // Some runs append nothing more, so they send only batches that had provisional numbers.
  const keepsAppending = random(3) > 0
  for (;;) {
    for (let i = keepsAppending ? random(10) : 0; i > 0; i--) append()
    for (const batch of spool.after(appliedSeq, random(12), 3000)) {
      appendFileSync(toPath('sent'), `${JSON.stringify(batch)}\n`)
      if (batch.prev !== appliedSeq)
        throw new Error(
          `batch ${batch.seq} follows ${batch.prev}, but the last applied batch is ${appliedSeq}`,
        )
      appendFileSync(toPath('store'), `${JSON.stringify(batch)}\n`)
      appliedSeq = batch.seq
    }
    if (random(3) === 0) spool.trim(appliedSeq - random(10))
  }
}
for (;;) append()
