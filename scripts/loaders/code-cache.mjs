// Node's compile cache holds only top-level code. This one is made after a program has run, and includes
// every function that it called.
const fs = process.getBuiltinModule('node:fs')
const { Script } = process.getBuiltinModule('node:vm')

const uid = process.geteuid?.()
/** The position of the hash of V8's flags in the header of cached data. */
const FLAG_HASH_OFFSET_BYTES = 12

/**
 * Compiles a bundle, from its cache if there is a valid one. The result has `saveCache` until the cache holds
 * the functions of `runCount` runs.
 * @param {string} source
 * @param {{
 *   filename: string, digest: string, directory: string | undefined, key: string, runCount?: number
 * }} options `digest` identifies the source, of which V8 compares only the length
 * @returns {{ run: Function, saveCache?: () => void }}
 */
export function compileBundle(source, { filename, digest, directory, key, runCount = 1 }) {
  const path = `${directory}/${key}-${uid}`
  const cache = directory ? readCache(path, digest) : undefined
  const script = new Script(source, { filename, ...(cache && { cachedData: cache.data }) })
  const run = script.runInThisContext()
  const cachedRuns = cache && !script.cachedDataRejected ? cache.runs : 0
  if (!directory || cachedRuns >= runCount) return { run }
  // V8 accepts only a cache with the flags of the start. Those that daemons set later change no bytecode.
  const flagHash = new Script('').createCachedData().readUInt32LE(FLAG_HASH_OFFSET_BYTES)
  const serialize = () => {
    const data = script.createCachedData()
    data.writeUInt32LE(flagHash, FLAG_HASH_OFFSET_BYTES)
    return Buffer.concat([Buffer.from(digest), Buffer.of(cachedRuns + 1), data])
  }
  return { run, saveCache: () => writeCache(directory, path, serialize) }
}

/**
 * A cache is executable code, so one that another user wrote is ignored.
 * @param {string} path
 * @param {string} digest
 */
function readCache(path, digest) {
  try {
    const file = fs.openSync(path, fs.constants.O_RDONLY | fs.constants.O_NONBLOCK)
    try {
      const stats = fs.fstatSync(file)
      if (stats.uid !== uid || !stats.isFile()) return undefined
      const bytes = Buffer.allocUnsafeSlow(stats.size)
      const isComplete = fs.readSync(file, bytes) === stats.size
      if (!isComplete || bytes.indexOf(digest) !== 0) return undefined
      return { runs: bytes[digest.length] ?? 0, data: bytes.subarray(digest.length + 1) }
    } finally {
      fs.closeSync(file)
    }
  } catch {
    return undefined
  }
}

/**
 * @param {string} directory
 * @param {string} path
 * @param {() => Buffer} serialize runs only if the directory is writable
 */
function writeCache(directory, path, serialize) {
  const tempPath = `${path}.${process.pid}`
  try {
    fs.mkdirSync(directory, { recursive: true })
    const file = fs.openSync(tempPath, 'wx', 0o600)
    try {
      // V8 does not verify the contents, so they must be on disk before they are used.
      fs.writeFileSync(file, serialize(), { flush: true })
      fs.renameSync(tempPath, path)
    } catch {
      fs.rmSync(tempPath, { force: true })
    } finally {
      fs.closeSync(file)
    }
  } catch {
    // Without a cache, programs only start more slowly.
  }
}
