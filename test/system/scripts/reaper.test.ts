import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { expect, test } from 'vitest'
import { CGROUP_ROOTS } from '../../../lab/machines/machine.ts'
import { listNamespaces } from '../../setup/namespaces.ts'

const isRoot = process.getuid?.() === 0
/** A container may have no writable cgroup. */
const places = CGROUP_ROOTS.filter((place) => isRoot && existsSync(join(place, 'cgroup.procs')))

/**
 * Simulates a hung Vitest run. It leaks a detached process, a namespace, a mount, and a process that only its
 * cgroup identifies, like one in a machine whose systemd-nspawn was killed.
 */
const interruptedRun = `
  const { spawn, execFileSync } = await import('node:child_process')
  const { default: setup } = await import(${JSON.stringify(join(import.meta.dirname, '../../setup/leaks.ts'))})
  setup()
  const name = 'nqt-' + process.env.NETQ_TEST_RUN + '-a'
  if (${isRoot}) {
    execFileSync('ip', ['netns', 'add', name])
    execFileSync('mkdir', [process.env.TMPDIR + '/disk'])
    execFileSync('mount', ['-t', 'tmpfs', 'test', process.env.TMPDIR + '/disk'])
  }
  const { pid } = spawn('sleep', ['1000'], { detached: true, stdio: 'ignore' })
  const groups = ${JSON.stringify(places)}.map((place) => place + '/' + name)
  const inside = 'for g in "$@"; do mkdir -p "$g" && echo $$ > "$g/cgroup.procs"; done; echo; exec sleep 1000'
  const machine = spawn('sh', ['-c', inside, 'sh', ...groups], {
    detached: true, env: { PATH: process.env.PATH }, cwd: '/', stdio: ['ignore', 'pipe', 'ignore'],
  })
  machine.stdout.once('data', () => {
    machine.stdout.destroy()
    const inner = groups.length > 0 ? machine.pid : undefined
    if (inner === undefined) machine.kill()
    console.log(JSON.stringify({ pid, inner, groups, name, folder: process.env.TMPDIR }))
  })
  setInterval(() => {}, 1000)
`

test.each(['SIGINT', 'SIGKILL'] as const)(
  'a test run that receives %s leaves nothing behind',
  async (signal) => {
    const run = spawn(process.execPath, ['--input-type=module', '-e', interruptedRun], {
      stdio: ['ignore', 'pipe', 'inherit'],
    })
    const [line] = (await once(createInterface(run.stdout), 'line')) as [string]
    const { pid, inner, groups, name, folder } = JSON.parse(line) as {
      pid: number
      inner?: number
      groups: string[]
      name: string
      folder: string
    }
    expect(inner !== undefined && existsSync(`/proc/${inner}`)).toBe(groups.length > 0)
    expect(existsSync(`/proc/${pid}`)).toBe(true)
    expect(listNamespaces().includes(name)).toBe(isRoot)

    run.kill(signal)

    await expect
      .poll(() => ({
        left: [pid, inner].filter((one) => one !== undefined && existsSync(`/proc/${one}`)),
        namespace: listNamespaces().includes(name),
        groups: groups.filter((group) => existsSync(group)),
        folder: existsSync(folder),
      }))
      .toEqual({ left: [], namespace: false, groups: [], folder: false })
  },
)
