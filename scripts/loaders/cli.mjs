// The start of dist/netq.cjs. scripts/build.mjs appends the CLI's code as a comment, which V8 skips much
// faster than a string, and fills in its digest. Compiling the CLI takes longer than running it.
import { compileBundle } from './code-cache.mjs'

/** The code follows the first line that consists of two slashes and an equals sign. */
function readCode() {
  const bytes = process.getBuiltinModule('node:fs').readFileSync(__filename)
  return bytes.toString('latin1', bytes.indexOf('\n//=\n//') + 7).replaceAll('\n//', '\n')
}

/** Commands of one kind run much the same functions. */
const kind = process.argv.find((word) => ['show', 'check', 'config', 'trace', '__complete'].includes(word))
const { run, saveCache } = compileBundle(readCode(), {
  filename: __filename,
  digest: '@DIGEST@',
  directory:
    process.env.NETQ_CACHE_DIR ?? (__dirname.endsWith('/dist') ? `${__dirname}/.compile-cache` : undefined),
  key: `cli-${kind ?? 'other'}`,
})
if (saveCache) process.once('exit', (status) => status <= 1 && saveCache())
run(require, __dirname, (/** @type {string} */ name) => import(name))
