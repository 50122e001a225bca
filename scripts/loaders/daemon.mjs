// dist/<daemon>.js, which runs dist/<daemon>.bundle.js. In one file, Node would keep the source twice.
import { compileBundle } from './code-cache.mjs'

/** By then a daemon has run its usual code, and V8 has not yet discarded that of its start. */
const WARM_UP_MS = 15_000
/** One run may be that of an idle replica, which calls few of the functions that the others need. */
const CACHED_RUNS = 12

const v8 = process.getBuiltinModule('node:v8')
const { isMainThread } = process.getBuiltinModule('node:worker_threads')

// Node's own modules come with compiled code, which V8 rejects while these options differ from their
// defaults. The heap of the main thread has its sizes by now, and only later threads need them again.
const heapOptions = process.execArgv.filter(
  (option) => isMainThread && /^--(max-semi|initial-old)-space-size=/.test(option),
)
for (const option of heapOptions) v8.setFlagsFromString(option.replace(/\d+$/, '0'))

const require = process.getBuiltinModule('node:module').createRequire(import.meta.url)
const filename = import.meta.filename.replace(/\.js$/, '.bundle.js')
const source = process.getBuiltinModule('node:fs').readFileSync(filename, 'latin1')
const { run, saveCache } = compileBundle(source, {
  filename,
  // The last line, so that an upgrade never pairs one release's code with the other's cache.
  digest: source.slice(source.lastIndexOf('\n//') + 3),
  directory: process.env.NODE_COMPILE_CACHE,
  // A worker thread starts with the flags that its process has set by then.
  key: `${filename.split('/').at(-1)}-${v8.cachedDataVersionTag()}`,
  runCount: CACHED_RUNS,
})
if (saveCache) setTimeout(saveCache, WARM_UP_MS).unref()
run(require, import.meta.dirname, (/** @type {string} */ name) => import(name))
for (const option of heapOptions) v8.setFlagsFromString(option)
