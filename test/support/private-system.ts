import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { onTestFinished } from 'vitest'
import { resolvePaths } from '../../src/base/platform/paths.ts'

const SET_UP = `
# Without a merged /usr, packages would write to the real /lib.
[ -L /lib ]
mount -t tmpfs layers layers
for name in etc usr var; do
  mkdir layers/$name layers/$name.work
  mount -t overlay overlay -o lowerdir=/$name,upperdir=$PWD/layers/$name,workdir=$PWD/layers/$name.work /$name
done
mount -t tmpfs -o mode=755 run /run
mkdir /run/lock
ip link set lo up
echo ready
read -r _
`

/**
 * This machine with private copies of /etc, /usr and /var, and its own processes and loopback interface.
 * Tests can install packages and change accounts and PAM files in it. Needs root.
 */
export class PrivateSystem {
  private readonly folder = mkdtempSync(join(tmpdir(), 'ps-'))
  /** Its PAM files and groups are those of the private /etc, for netq-pam. The state stays in the folder. */
  readonly paths = { ...resolvePaths('/'), consoleSessions: join(this.folder, 'sessions.json') }
  private holder: ChildProcess

  async start(): Promise<void> {
    const namespaces = ['--mount', '--net', '--pid', '--fork', '--mount-proc', '--kill-child']
    this.holder = spawn('unshare', [...namespaces, 'bash', '-ec', `mkdir layers; ${SET_UP}`], {
      cwd: this.folder,
      stdio: ['pipe', 'pipe', 'inherit'],
    })
    const [output] = await Promise.race([once(this.holder.stdout, 'data'), once(this.holder, 'exit')])
    if (String(output) !== 'ready\n') throw new Error('cannot create the namespaces')
  }

  /** Ends all its processes. */
  async stop(): Promise<void> {
    if (this.holder?.exitCode === null) {
      this.holder.stdin.end('\n')
      await once(this.holder, 'exit')
    }
    rmSync(this.folder, { recursive: true, force: true })
  }

  /** Runs a Bash script in it, and returns the output. */
  async run(script: string): Promise<string> {
    const env = { ...process.env, PATH: `${process.env.PATH}:/usr/sbin:/sbin`, TMPDIR: '/run' }
    const running = promisify(execFile)('nsenter', [...this.enterOptions, 'bash', '-ec', script], { env })
    running.child.stdin.end()
    return (await running).stdout
  }

  /**
   * Until the test ends, netq-pam runs in it. An imitation of the sandbox of cts-auth.service applies: the
   * unit's capabilities, and read-only system directories except for the `ReadWritePaths` of drop-ins.
   */
  hostPamHelper(): void {
    const unit = readFileSync(join(import.meta.dirname, '../../packaging/units/cts-auth.service'), 'utf8')
    const capabilities = /^CapabilityBoundingSet=(.*)$/m.exec(unit)[1].toLowerCase().replaceAll('cap_', '+')
    const { execPath } = process
    const sandbox = `
for path in $(sed -n "s/^ReadWritePaths=//p" /etc/systemd/system/cts-auth.service.d/* 2>/dev/null); do mount --bind $path $path; done
for path in /etc /usr /var /run; do mount -o remount,bind,ro $path; done
exec setpriv --bounding-set=-all,${capabilities.replaceAll(' ', ',')} "$@"`
    const launcher = join(this.folder, 'node')
    const command = `nsenter ${this.enterOptions.join(' ')} unshare --mount sh -ec '${sandbox}' sh '${execPath}'`
    writeFileSync(launcher, `#!/bin/sh\nexec ${command} "$@"\n`, { mode: 0o755 })
    process.execPath = launcher
    onTestFinished(() => {
      process.execPath = execPath
      rmSync(this.paths.consoleSessions, { force: true })
    })
  }

  private get enterOptions(): string[] {
    const namespaces = `/proc/${this.holder.pid}/ns`
    return [`--mount=${namespaces}/mnt`, `--net=${namespaces}/net`, `--pid=${namespaces}/pid_for_children`]
  }
}
