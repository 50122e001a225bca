import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import { readFileIfExists } from '../../platform/files.ts'
import { errorMessage } from '../../platform/log.ts'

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
  private readonly child: ChildProcessWithoutNullStreams
  private readonly ended: Promise<never>
  private output = ''
  running = true

  constructor(program: string) {
    // nft saves a command history in $HOME, hence /dev/null.
    const path = `${process.env.PATH}:/usr/sbin:/sbin`
    this.child = spawn(program, ['--json', '--interactive'], { env: { PATH: path, HOME: '/dev/null' } })
    // nft reports a failed command on standard error and keeps running, so any output there is a failure.
    this.ended = new Promise((_, reject) => {
      const end = (reason: string) => {
        this.running = false
        reject(new Error(reason))
      }
      this.child.stderr
        .setEncoding('utf8')
        .on('data', (text: string) => end(isRootWithoutNetAdmin() ? NO_NET_ADMIN : text.split('\n')[0]!))
      this.child.on('error', (error) => end(errorMessage(error)))
      this.child.on('exit', () => end('nft exited'))
    })
    this.ended.catch(() => {})
    this.child.stdin.on('error', () => {})
    this.child.stdout.setEncoding('utf8').on('data', (text: string) => {
      this.output += text
    })
  }

  send(command: string): void {
    this.child.stdin.write(`${command}\n`)
  }

  /** Sends a command and returns its one-line response. */
  async request(command: string): Promise<string> {
    this.output = ''
    this.send(command)
    const { stdout } = this.child
    const response = new Promise<string>((resolve, reject) => {
      const timer = setTimeout(() => reject(new Error('nft did not respond')), NFT_TIMEOUT_MS)
      const onData = () => {
        if (!this.output.endsWith('\n')) return
        clearTimeout(timer)
        stdout.off('data', onData)
        resolve(this.output)
      }
      stdout.on('data', onData)
    })
    response.catch(() => {})
    return Promise.race([response, this.ended])
  }

  end(): void {
    this.running = false
    this.child.stdin.end()
  }
}
