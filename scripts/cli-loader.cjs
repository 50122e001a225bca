// The start of dist/netq.cjs. scripts/build.mjs appends the CLI's code as a comment, which V8 skips
// much faster than a string, and fills in its digest.
//
// Compiling the CLI takes longer than running it. Node's compile cache holds only top-level code, so this
// loader keeps its own, which is made after a command has run and includes every function that it called.
'use strict'
const fs = require('node:fs')
const { Script } = require('node:vm')

/** Commands of one kind run much the same functions. */
const kind = process.argv.find((word) => ['show', 'check', 'config', 'trace', '__complete'].includes(word))
const directory = process.env.NETQ_CACHE_DIR ?? (__dirname.endsWith('/dist') && `${__dirname}/.compile-cache`)
const uid = process.geteuid?.()
const cachePath = `${directory}/cli-${kind ?? 'other'}-${uid}`
/** V8 rejects a cache of another version, but compares only the length of the source. */
const digest = Buffer.from('@DIGEST@')

/** A cache is executable code, so one that another user wrote is ignored. */
function readCache() {
  try {
    const file = fs.openSync(cachePath, fs.constants.O_RDONLY | fs.constants.O_NONBLOCK)
    try {
      const stats = fs.fstatSync(file)
      if (stats.uid !== uid || !stats.isFile()) return undefined
      const bytes = Buffer.allocUnsafeSlow(stats.size)
      const isComplete = fs.readSync(file, bytes) === stats.size
      return isComplete && bytes.indexOf(digest) === 0 ? bytes.subarray(digest.length) : undefined
    } finally {
      fs.closeSync(file)
    }
  } catch {
    return undefined
  }
}

/** @param {Script} script */
function writeCache(script) {
  const tempPath = `${cachePath}.${process.pid}`
  try {
    fs.mkdirSync(String(directory), { recursive: true })
    const file = fs.openSync(tempPath, 'wx', 0o600)
    try {
      // V8 does not verify the contents, so they must be on disk before they are used.
      fs.writeFileSync(file, Buffer.concat([digest, script.createCachedData()]), { flush: true })
      fs.renameSync(tempPath, cachePath)
    } finally {
      fs.rmSync(tempPath, { force: true })
    }
  } catch {
    // Without a cache, commands are only slower.
  }
}

/** The code follows the first line that consists of two slashes and an equals sign. */
function readCode() {
  const bytes = fs.readFileSync(__filename)
  return bytes.toString('latin1', bytes.indexOf('\n//=\n//') + 7).replaceAll('\n//', '\n')
}

const cachedData = directory ? readCache() : undefined
const script = new Script(readCode(), { filename: __filename, ...(cachedData && { cachedData }) })
if (directory && (!cachedData || script.cachedDataRejected))
  process.once('exit', (status) => status <= 1 && writeCache(script))
script.runInThisContext()(require, __dirname, (/** @type {string} */ name) => import(name))
