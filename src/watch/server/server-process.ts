import { type ChildProcessByStdio, spawn } from 'node:child_process'
import { closeSync, openSync } from 'node:fs'
import { join } from 'node:path'
import type { Readable, Writable } from 'node:stream'
import { ChildChannel } from '../../base/platform/channel/child-channel.ts'
import { BUNDLE_DIR } from '../../base/platform/install-location.ts'

const STOP_TIMEOUT_MS = 15_000

/**
 * The server is the first process of a PID namespace, so Redis and every other child end with it. It ends
 * with this process, even after SIGKILL.
 */
const WRAPPER = [
  ...['setpriv', '--pdeathsig=KILL'],
  ...['unshare', '--pid', '--fork', '--kill-child', '--mount-proc', '--propagation=slave'],
  // Its copies of Docker's mounts would keep the links of a removed container up.
  ...['sh', '-c', 'umount --all --lazy --no-mtab --types nsfs; exec "$@"', 'sh'],
]

/** The process of the throwaway server. Start it from within the private network. */
export class ServerProcess {
  /** Resolves once all of its processes have ended, for whatever reason. */
  readonly ended: Promise<void>
  private readonly channel: ChildChannel<'nodes reported', never>

  /** @param notice the console shows it above every page */
  constructor(root: string, logFile: string, notice: string) {
    const logFd = openSync(logFile, 'a')
    const [command = '', ...args] = WRAPPER
    const node = [process.execPath, '--max-semi-space-size=8', join(BUNDLE_DIR, 'netq-lab-server.js')]
    const child = spawn(command, [...args, ...node], {
      // Ctrl-C must reach only this process, which stops the agents first.
      detached: true,
      stdio: ['pipe', 'pipe', logFd],
      cwd: '/',
      // The variables of an installed netq, such as its address, do not apply.
      env: { PATH: process.env.PATH, TZ: process.env.TZ, NETQ_ROOT: root, NETQ_CONSOLE_NOTICE: notice },
    }) as ChildProcessByStdio<Writable, Readable, null>
    closeSync(logFd)
    this.channel = new ChildChannel(child)
    this.ended = new Promise((resolve) => {
      this.channel.onEnd = () => resolve()
    })
  }

  /** Has it evaluate alerts from now on. */
  startAlerting(): void {
    this.channel.send('nodes reported')
  }

  /** Closes its input, at which it stops. A signal would end only the wrapper. */
  async stop(): Promise<void> {
    const timer = setTimeout(() => this.channel.close(), STOP_TIMEOUT_MS)
    this.channel.endInput()
    await this.ended
    clearTimeout(timer)
  }
}
