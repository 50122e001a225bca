import { existsSync, mkdirSync, mkdtempSync, readdirSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { errorMessage } from '../../src/base/platform/log.ts'
import { findFabricBlocker } from '../fabric/network.ts'
import { IS_IN_GUEST } from '../random/guest/environment.ts'
import { print, printUsage, resolveArgument } from '../util/command-line.ts'
import { waitForStopSignal } from '../util/wait-signal.ts'
import { RECORDING_SUFFIX, readRecording, toRecordingPath } from './lab-recording.ts'
import { LabTally } from './lab-tally.ts'
import { type NetlabOptions, parseOptions, USAGE } from './options.ts'
import { recordLabs } from './record-labs.ts'

async function main(words: string[]): Promise<number> {
  const options = parseOptions(words)
  if (typeof options === 'string') return printUsage(words, options, USAGE)
  const directory = resolveArgument(options.directory)
  const names = selectLabs(directory, options)
  if (options.replay) return score(directory, names)
  const blocker = IS_IN_GUEST ? undefined : findFabricBlocker()
  if (blocker !== undefined) throw new Error(`${blocker}. Nothing was started`)
  const out =
    options.out === undefined ? mkdtempSync(join(tmpdir(), 'netq-netlab-')) : resolveArgument(options.out)
  mkdirSync(out, { recursive: true })
  const interruption = new AbortController()
  const { signal } = interruption
  void waitForStopSignal().then(() => interruption.abort())
  // This file is bundled as dist/netlab.js.
  const checkout = dirname(import.meta.dirname)
  const keepsOrder = options.names.length > 0
  await recordLabs(names, { checkout, directory, out, jobs: options.jobs, keepsOrder, signal, print })
  if (signal.aborted) return 130
  return IS_IN_GUEST ? 0 : score(out, names)
}

function selectLabs(directory: string, { names, replay }: NetlabOptions): readonly string[] {
  const entries = existsSync(directory) ? readdirSync(directory, { withFileTypes: true }) : []
  const present = entries.flatMap((entry) => {
    if (!replay) return entry.isDirectory() ? entry.name : []
    return entry.name.endsWith(RECORDING_SUFFIX) ? entry.name.slice(0, -RECORDING_SUFFIX.length) : []
  })
  const missing = names.find((name) => !present.includes(name))
  if (missing !== undefined || present.length === 0)
    throw new Error(
      `${directory} has no ${replay ? 'recording' : 'lab'}${missing ? ` named ${missing}` : ''}`,
    )
  return names.length > 0 ? names : present.sort()
}

/** Prints the score. Returns 1 if an answer is wrong, or if no lab counts. */
async function score(out: string, names: readonly string[]): Promise<number> {
  const tally = new LabTally()
  for (const name of names) {
    const path = toRecordingPath(out, name)
    if (existsSync(path)) await tally.add(readRecording(path))
    else tally.exclude(name, 'it was not recorded')
  }
  const detailsPath = join(out, 'details.txt')
  writeFileSync(detailsPath, tally.formatDetails())
  print(`${tally.format()}\nThe faults, the rejected lines and each wrong answer are in ${detailsPath}.`)
  return Number(!tally.isAllRight)
}

process.exitCode = await main(process.argv.slice(2)).catch((error: unknown) => {
  process.stderr.write(`lab: ${errorMessage(error)}.\n`)
  return 1
})
process.exit()
