import { execFile, execFileSync } from 'node:child_process'
import { copyFileSync, globSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, onTestFinished, test } from 'vitest'
import { BUNDLE_DIR } from '../../../src/base/platform/install-location.ts'

/** Makes the loader save its cache without the time for a warm-up. */
const WITHOUT_WAIT =
  'data:text/javascript,globalThis.setTimeout = (run) => (setImmediate(run), { unref() {} })'
/** As in scripts/loaders/daemon.mjs. */
const CACHED_RUNS = 12

test('a daemon that sets V8 flags reuses its code cache, but not that of another build', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'cc-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const program = join(directory, 'fake.js')
  copyFileSync(join(BUNDLE_DIR, 'netqd.js'), program)
  writeFileSync(join(directory, 'package.json'), '{"type": "module"}')
  const runFakeDaemon = async (build: string, cache = directory) => {
    const code = `require('node:v8').setFlagsFromString('--no-turbofan'); process.stdout.write('${build}')`
    writeFileSync(join(directory, 'fake.bundle.js'), `(function (require) {${code}})\n//${build}`)
    const env = { NODE_COMPILE_CACHE: cache }
    return (await promisify(execFile)(process.execPath, ['--import', WITHOUT_WAIT, program], { env })).stdout
  }
  const listCaches = () => globSync(join(directory, 'fake.bundle.js-*')).map((path) => statSync(path).ino)

  // Each of the first runs adds to the cache. One that V8 rejected would start the count again.
  for (let run = 0; run < CACHED_RUNS; run++) expect(await runFakeDaemon('old')).toBe('old')
  const caches = listCaches()
  expect(caches).toHaveLength(1)
  expect([await runFakeDaemon('old'), listCaches()]).toEqual(['old', caches])
  expect(await runFakeDaemon('new')).toBe('new')
  expect(listCaches()).not.toEqual(caches)
  expect(await runFakeDaemon('new', join(program, 'not a directory'))).toBe('new')
})

test("a daemon's code cache collects the functions of its first runs, and then stays as it is", () => {
  const directory = mkdtempSync(join(tmpdir(), 'cc-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const loader = join(BUNDLE_DIR, '../scripts/loaders/code-cache.mjs')
  const script = `const { compileBundle } = require(${JSON.stringify(loader)})
    const source = '(function (name) { ({ a() { return [1] }, b() { return [2] }, c() {} })[name]() })'
    const options = { filename: 'x', digest: 'd', directory: process.argv[1], key: 'x', runCount: 2 }
    const { run, saveCache } = compileBundle(source, options)
    run(process.argv[2])
    saveCache?.()`
  const runAndStat = (name) => {
    execFileSync(process.execPath, ['-e', script, directory, name])
    return statSync(globSync(join(directory, 'x-*'))[0]!)
  }
  const first = runAndStat('a')
  const second = runAndStat('b')
  const third = runAndStat('c')
  expect(second.size).toBeGreaterThan(first.size)
  expect(third.ino).toBe(second.ino)
})

test("a daemon's bundle ends with its digest", () => {
  expect(readFileSync(join(BUNDLE_DIR, 'netqd.bundle.js'), 'latin1').slice(-67)).toMatch(
    /^\n\/\/[\da-f]{64}$/,
  )
})
