import { spawn } from 'node:child_process'
import type { ChannelError } from '../../base/platform/channel/channel.ts'
import { ChildChannel } from '../../base/platform/channel/child-channel.ts'
import { readFileIfExists } from '../../base/platform/files.ts'
import { errorMessage } from '../../base/platform/log.ts'

const NFT_TIMEOUT_MS = 5000
const CAP_NET_ADMIN = 12n
/** Replaces nft's "you must be root", which misleads a user who is. */
const NO_NET_ADMIN = 'the capability NET_ADMIN is missing (for a container: --cap-add NET_ADMIN)'

function isRootWithoutNetAdmin(): boolean {
  const [, effective] = /^CapEff:\s*(\w+)/m.exec(readFileIfExists('/proc/self/status') ?? '') ?? []
  if (process.getuid?.() !== 0 || effective === undefined) return false
  return ((BigInt(`0x${effective}`) >> CAP_NET_ADMIN) & 1n) === 0n
}

/** An interactive nft process. It exits when it is stopped or when its parent exits. */
export class NftProcess {
  private readonly channel: ChildChannel<never, never>
  /** nft reports a failed command on standard error and keeps running, so any output there is a failure. */
  private problem: Error | undefined
  private onProblem: ((problem: Error) => void) | undefined
  private isEnded = false

  constructor(program: string) {
    // nft saves a command history in $HOME, hence /dev/null.
    const path = `${process.env.PATH}:/usr/sbin:/sbin`
    const child = spawn(program, ['--json', '--interactive'], { env: { PATH: path, HOME: '/dev/null' } })
    this.channel = new ChildChannel(child)
    child.stderr.setEncoding('utf8').on('data', (text: string) => {
      this.problem ??= new Error(isRootWithoutNetAdmin() ? NO_NET_ADMIN : text.split('\n')[0]!)
      this.onProblem?.(this.problem)
    })
  }

  get running(): boolean {
    return !this.isEnded && !this.problem && !this.channel.endError
  }

  send(command: string): void {
    this.channel.sendLine(command)
  }

  /** Sends a command and returns its one-line response. */
  request(command: string): Promise<string> {
    return new Promise((resolve, reject) => {
      if (this.problem) return reject(this.problem)
      this.onProblem = reject
      this.channel.discardUnread()
      this.send(command)
      this.channel.receiveLine(NFT_TIMEOUT_MS).then(resolve, (error) => reject(explainFailure(error)))
    })
  }

  end(): void {
    this.isEnded = true
    this.channel.endInput()
  }
}

function explainFailure({ failure, cause }: ChannelError): Error {
  if (failure === 'crash') return new Error(errorMessage(cause))
  return new Error(failure === 'timeout' ? 'nft did not respond' : 'nft exited')
}
