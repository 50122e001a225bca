import { existsSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { errorMessage } from '../../src/base/platform/log.ts'
import { Progress } from '../demo/progress.ts'
import { waitForStopSignal } from '../util/wait-signal.ts'
import { ensureBaseImage, findMachineBlocker, OPERATOR } from './base-image.ts'
import { GUIDE_HOSTS, MachineSet } from './machine-set.ts'
import { ensureUmlImage, findUmlBlocker } from './uml/image.ts'
import { SERVERS, UmlMachineSet } from './uml/machine-set.ts'
import { runPrompt } from './uml/prompt.ts'

const usage = `Usage: npm run lab -- machines [--kernel]
  boots Debian containers (${GUIDE_HOSTS.map(({ name }) => name).join(', ')}) with netq's packages, until Ctrl-C
  --kernel  boots ${SERVERS.map(({ name }) => name).join(', ')} as User-mode Linux guests and reads commands for them
`
/** This file is bundled as dist/machines.js. */
const packages = join(dirname(import.meta.dirname), 'dist/deb')

/** `on <machine> [command]`. It looks up the machine's init each time, because a reboot changes its PID. */
const ENTER_SCRIPT = `#!/bin/sh
name=$1
shift
init=$(pgrep -P "$(pgrep -of "^systemd-nspawn .*/@prefix@$name ")") || {
	echo "$name is powered off or is not a machine of this lab." >&2
	exit 1
}
[ $# = 0 ] || set -- --command "$*"
exec nsenter --all --wdns=/ --target "$init" runuser --login ${OPERATOR} "$@"
`

/** Boots machines for interactive use. @returns the exit status */
async function main(words: readonly string[]): Promise<number> {
  const [kind, ...options] = words
  const kernel = options.join(' ') === '--kernel'
  if (kind !== 'machines' || (options.length > 0 && !kernel)) {
    process.stdout.write(usage)
    return 2
  }
  const blocker = kernel ? findUmlBlocker() : findMachineBlocker()
  if (blocker !== undefined) {
    process.stderr.write(`lab: ${blocker}. Nothing was started.\n`)
    return 1
  }
  const debs = existsSync(packages) ? readdirSync(packages).map((name) => join(packages, name)) : []
  const packageFiles = (name: string) =>
    debs.filter((path) => path.includes(`/${name}_`) && path.endsWith('_amd64.deb'))
  const folder = mkdtempSync(join(tmpdir(), 'netq-machines-'))
  try {
    await (kernel ? runUmlMachines : runContainerMachines)(folder, packageFiles)
    return 0
  } catch (error) {
    process.stderr.write(`lab: ${errorMessage(error)}\n`)
    return 1
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

/** Returns the .deb files of a package. */
type PackageFiles = (name: string) => string[]

/** Boots the telemetry servers as User-mode Linux guests and reads commands from the terminal. */
async function runUmlMachines(folder: string, packageFiles: PackageFiles): Promise<void> {
  const progress = new Progress(process.stdout)
  const interrupted = waitForStopSignal()
  const image = await progress.step('the disk image is ready', async () =>
    ensureUmlImage([...packageFiles('netq-agent'), ...packageFiles('netq-ts')]),
  )
  const set = new UmlMachineSet(`nq${process.pid}-kernel`, folder, image)
  try {
    set.create()
    const { machines } = set
    await progress.step(`${machines.length} machines boot`, () =>
      Promise.all(machines.map((one) => one.boot())),
    )
    process.stdout.write(`
Enter a machine name followed by a command. A command can take a minute:
  ts01 netq config ts add server ${SERVERS.map(({ address }) => address).join(' ')}
Run it on ts01, ts02 and ts03. Ctrl-C powers them off and removes them.
`)
    await Promise.race([interrupted, runPrompt(set)])
  } finally {
    set.remove()
  }
}

/** Boots the hosts of the NetQ HA guide as containers. */
async function runContainerMachines(folder: string, packageFiles: PackageFiles): Promise<void> {
  const progress = new Progress(process.stdout)
  const interrupted = waitForStopSignal()
  const prefix = `nq${process.pid}-`
  let set: MachineSet | undefined
  try {
    const base = await progress.step('the base image is ready', async () => ensureBaseImage())
    set = new MachineSet(prefix, folder, base)
    set.create()
    const { machines } = set
    await progress.step(`${machines.length} machines boot`, () =>
      Promise.all(machines.map((one) => one.boot())),
    )
    await progress.step('the packages are installed', () =>
      Promise.all(
        machines.map(async (machine) => {
          await machine.install([
            ...packageFiles('netq-agent'),
            ...(machine.name === 'switch' ? [] : packageFiles('netq-ts')),
          ])
          await machine.system('adduser', OPERATOR, 'netq')
        }),
      ),
    )
    const enter = join(folder, 'on')
    writeFileSync(enter, ENTER_SCRIPT.replace('@prefix@', prefix), { mode: 0o755 })
    const lines = machines.map(({ name, address }) => `  ${enter} ${name.padEnd(7)} # ${address}\n`)
    process.stdout.write(`\nFrom a second terminal, as root, open a shell or append a command:\n${lines.join('')}
On ts01, ts02 and ts03: netq config ts add server 10.0.0.5 10.0.0.6 10.0.0.7
A machine that shuts down is booted again. Ctrl-C powers them off and removes them.\n`)
    await Promise.race([interrupted, ...machines.map((machine) => machine.keepOn())])
  } finally {
    set?.remove()
  }
}

process.exitCode = await main(process.argv.slice(2))
process.exit()
