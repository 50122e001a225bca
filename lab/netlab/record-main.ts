/** Records the lab in the first argument to the directory in the second. Needs a new network namespace. */

import { execFileSync } from 'node:child_process'
import { readlinkSync } from 'node:fs'
import { basename } from 'node:path'
import { crc32 } from 'node:zlib'
import { errorMessage } from '../../src/base/platform/log.ts'
import { ChangeChooser } from '../random/changes/chooser.ts'
import { TrialRecorder } from '../random/live/recorder.ts'
import { FIRST_EXTENDED_SEED } from '../random/network/mix.ts'
import type { Change, Trial } from '../random/recording.ts'
import { listEndpointProbes } from '../random/score/packets.ts'
import { waitForStopSignal } from '../util/wait-signal.ts'
import { type GeneratedLab, readGeneratedLab } from './generated-lab.ts'
import { writeRecording } from './lab-recording.ts'
import { LiveLab } from './live-lab.ts'

const FAULT_COUNT = 3
/** A node may refuse a fault, and the lab may not converge after one. */
const MAX_ATTEMPTS = 6
/** Changes to the management VRF or to mere text, and those that small pings cannot detect. */
const SKIPPED_FAULT = /\b(mgmt|table 42|description|log file|mtu 1300|meta length|dport)\b/

const [directory = '', out = ''] = process.argv.slice(2)
const name = basename(directory)
/** A lab always gets the same faults. The extended mix needs the features of a random network. */
const seed = crc32(name) % FIRST_EXTENDED_SEED
const notes = new Set<string>()
const trials: Trial[] = []
let statedPingCount = 0
let live: LiveLab | undefined

/** Replaces the running lab, if there is one. Rejects if the new one does not count. */
async function build(lab: GeneratedLab): Promise<LiveLab> {
  await live?.remove()
  live = new LiveLab(lab, seed)
  for (const note of await live.nodes.create()) notes.add(note)
  const wrong = await live.validate()
  for (const { step, node, args, mustFail, isOptional } of wrong) {
    const text = `its step ${step} fails: ping ${args.join(' ')} on ${node} is ${mustFail ? 'answered' : 'lost'}`
    if (!isOptional) throw new Error(text)
    notes.add(`${text}, which is only a warning`)
  }
  statedPingCount = lab.pings.length - wrong.length
  await live.begin()
  const { facts, unanswered } = live
  if (listEndpointProbes(facts).every((probe) => unanswered.includes(probe)))
    throw new Error('no host or loopback answers another, so no fault could lose a ping')
  return live
}

function pickFault(chooser: ChangeChooser): Change {
  const change = chooser.pick()
  return SKIPPED_FAULT.test(change.apply) ? pickFault(chooser) : change
}

async function record(): Promise<void> {
  const lab = readGeneratedLab(directory)
  let network = await build(lab)
  const nodes = network.facts.nodes.filter((node) => lab.nodes.some((one) => one.name === node.name))
  const chooser = await ChangeChooser.inspect(seed, { nodes }, (node, script) =>
    network.nodes.run(node, script),
  )
  let recorder = await TrialRecorder.begin(network)
  for (let attempt = 1; ; attempt++) {
    const fault = pickFault(chooser)
    const effect = await recorder.change(fault)
    if (typeof effect === 'string') notes.add(`${fault.node}: ${effect}: ${fault.summary}`)
    const isLast = trials.length + recorder.trial.steps.length === FAULT_COUNT || attempt === MAX_ATTEMPTS
    const isRepaired = !isLast && (await recorder.repair()) !== undefined
    if (recorder.trial.steps.length > 0) trials.push(recorder.trial)
    if (isLast) return
    if (!isRepaired) network = await build(lab)
    recorder = await TrialRecorder.begin(network, isRepaired ? recorder : undefined)
  }
}

if (readlinkSync('/proc/self/ns/net') === readlinkSync(`/proc/${process.ppid}/ns/net`))
  throw new Error('only `npm run lab -- netlab` may start this program')
execFileSync('mount', ['-t', 'sysfs', 'sysfs', '/sys'])
const recorded = record().then(
  () => ({}),
  (error: unknown) => ({ problem: errorMessage(error) }),
)
const result = await Promise.race([recorded, waitForStopSignal().then(() => undefined)])
if (result) writeRecording(out, { name, ...result, notes: [...notes], statedPingCount, trials })
await live?.remove()
process.exit(result ? 0 : 130)
