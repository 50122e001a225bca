import { mkdtempSync, realpathSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { quoteForShell } from '../../../src/base/platform/install-location.ts'
import { ensureUmlImage, findUmlBlocker } from '../../machines/uml/image.ts'
import { UmlMachine } from '../../machines/uml/machine.ts'
import { GUEST_VARIABLE } from './environment.ts'

/** Each of up to 12 nodes runs Node and FRR. */
const MEMORY_GB = 3
const PID_FILE = '/run/random.pid'
const SETUP_SCRIPT = `set -e
modprobe -a overlay veth bridge vxlan vrf 8021q nf_tables
modprobe bonding max_bonds=0
export ${GUEST_VARIABLE}=1 TMPDIR=/scratch
mkdir $TMPDIR
mount -t tmpfs tmpfs $TMPDIR
echo $$ >${PID_FILE}`

interface GuestProgram {
  /** The name of a bundle in dist. */
  readonly bundle: string
  readonly args: readonly string[]
  /** More directories that it reads. */
  readonly inputs?: readonly string[]
  /** A shell script that runs first. */
  readonly setup?: string
}

interface GuestRun {
  readonly checkout: string
  /** An existing directory. It is the only one that the guest may write to. */
  readonly out: string
  readonly signal: AbortSignal
  print(line: string): void
}

/** Boots the lab's own kernel, runs a program of the lab in it, and returns its exit status. */
export async function runInGuest(
  { bundle, args, inputs = [], setup = '' }: GuestProgram,
  { checkout, out, signal, print }: GuestRun,
): Promise<number> {
  const blocker = findUmlBlocker()
  if (blocker !== undefined) throw new Error(`${blocker}. Nothing was started`)
  const image = ensureUmlImage([])
  const folder = mkdtempSync(join(tmpdir(), 'k-'))
  const self = { name: 'random', address: '127.0.0.2' }
  const machine = new UmlMachine({ ...self, image, folder, hosts: [self], memoryGb: MEMORY_GB })
  try {
    print('Booting User-mode Linux.')
    await machine.boot()
    const programs = [checkout, realpathSync(join(checkout, 'node_modules')), dirname(process.execPath)]
    for (const directory of [...programs, ...inputs]) await machine.share(directory, 'ro')
    await machine.share(out, 'rw')
    if (signal.aborted) return 1
    signal.addEventListener('abort', () => void machine.script(`kill $(cat ${PID_FILE})`))
    const argv = [process.execPath, join(checkout, 'dist', bundle), ...args]
    const { status, err } = await machine.stream(
      `${SETUP_SCRIPT}\n${setup}\nexec ${argv.map(quoteForShell).join(' ')}`,
      print,
    )
    if (!machine.on) throw new Error(`User-mode Linux exited:\n${machine.console().slice(-2000)}`)
    process.stderr.write(err)
    return status
  } finally {
    await machine.cutPower()
    machine.remove()
  }
}
