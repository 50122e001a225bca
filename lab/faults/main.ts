import { spawn } from 'node:child_process'
import { cpSync, mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { buildCommit } from '../cluster/commit-build.ts'
import { findNetworkBlocker } from '../cluster/netns.ts'
import { parseOptions, usage } from './options.ts'
import { prepareResolverFiles } from './testbed/resolver-files.ts'

/** This file is bundled as dist/faults.js. */
const checkout = dirname(import.meta.dirname)

/**
 * `npm run faults`: runs lab/faults/run.ts from a copy of the bundles, so that a rebuild does not affect a
 * long run.
 * @returns the exit status
 */
async function main(words: readonly string[]): Promise<number> {
  const options = words.includes('--help') ? '' : parseOptions(words)
  if (typeof options === 'string') {
    process.stdout.write(options === '' ? usage : `faults: ${options}\n${usage}`)
    return options === '' ? 0 : 2
  }
  const blocker = findNetworkBlocker()
  if (blocker !== undefined) {
    process.stderr.write(`faults: ${blocker}. Nothing was started.\n`)
    return 1
  }
  // The run finds it in the cache. A build needs the machine's name servers, which the run does not have.
  if (options.release !== undefined) buildCommit(options.release, checkout)
  const folder = mkdtempSync(join(tmpdir(), 'netq-faults-'))
  const programs = join(folder, 'dist')
  mkdirSync(programs)
  for (const name of readdirSync(import.meta.dirname)) {
    if (/\.c?js$/.test(name)) cpSync(join(import.meta.dirname, name), join(programs, name))
  }
  symlinkSync(join(checkout, 'node_modules'), join(folder, 'node_modules'))
  const [command = '', ...args] = prepareResolverFiles(join(folder, 'etc'))
  const child = spawn(command, [...args, process.execPath, join(programs, 'fault-run.js'), ...words], {
    cwd: checkout,
    stdio: 'inherit',
  })
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    // The child gets terminal signals directly, but not those sent to this process alone.
    process.on(signal, () => child.kill(signal))
  }
  const status = await new Promise<number>((resolve) => child.once('exit', (code) => resolve(code ?? 1)))
  if (status === 0) rmSync(folder, { recursive: true, force: true })
  return status
}

process.exitCode = await main(process.argv.slice(2))
