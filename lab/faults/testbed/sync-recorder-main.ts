/**
 * Preloaded into the servers' Node.js processes. It records how much of an append-only file each completed
 * sync covered, so that a simulated power loss knows what it may discard without asking the code under test.
 */
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { basename } from 'node:path'

const recordPath = process.env.NETQ_SYNC_RECORD!
const { fdatasync } = fs

function syncAndRecord(file: number, callback: fs.NoParamCallback): void {
  const path = fs.readlinkSync(`/proc/self/fd/${file}`)
  const { size, ino } = fs.fstatSync(file)
  fdatasync(file, (error) => {
    if (!error && path.endsWith('.incr.aof'))
      fs.appendFileSync(recordPath, `${basename(path)} ${ino} ${size}\n`)
    callback(error)
  })
}

Object.assign(fs, { fdatasync: syncAndRecord })
syncBuiltinESMExports()
