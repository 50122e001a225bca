import { createHash, randomBytes } from 'node:crypto'
import { readFileIfExists, replaceFile } from '../../platform/files.ts'
import { errorMessage, type Log } from '../../platform/log.ts'
import type { Paths } from '../../platform/paths.ts'
import type { AgentCredentials } from '../../store/ingest/session.ts'
import { formatAgentFingerprint } from '../../text/net/agent-fingerprint.ts'

const SECRET_PATTERN = /^[\w-]{43}$/
const OWNER_ONLY_MODE = 0o600

/**
 * What makes an agent the owner of its host name: 256 bits by chance, in a file that only root reads. It is
 * presented with each hello, and the store keeps its SHA-1.
 */
export class AgentSecret {
  private readonly paths: Pick<Paths, 'agentSecret' | 'agentToken'>
  private readonly log: Log
  private secret: string | undefined
  private isDiscarded = false

  constructor(paths: Pick<Paths, 'agentSecret' | 'agentToken'>, log: Log) {
    this.paths = paths
    this.log = log
  }

  /** The one that is here came with the files of another machine: it is never presented, and replaced. */
  discard(): void {
    this.isDiscarded = true
  }

  /**
   * To present now. Without a secret while the disk does not take one: the name would belong to one that is
   * lost with this process.
   */
  credentials(): AgentCredentials {
    try {
      if (!this.isDiscarded) this.secret ??= this.load()
      this.secret ??= this.generate()
      return { secret: this.secret, token: readFileIfExists(this.paths.agentToken)?.trim() }
    } catch (error) {
      this.log.debug(`cannot read or store the agent secret: ${errorMessage(error)}`)
      return {}
    }
  }

  /** By which an operator knows this agent, here and on the servers; undefined while it has no secret. */
  get fingerprint(): string | undefined {
    const { secret } = this
    return secret && formatAgentFingerprint(createHash('sha1').update(secret).digest('hex'))
  }

  private generate(): string {
    const secret = randomBytes(32).toString('base64url')
    replaceFile(this.paths.agentSecret, `${secret}\n`, OWNER_ONLY_MODE)
    return secret
  }

  private load(): string | undefined {
    const text = readFileIfExists(this.paths.agentSecret)?.trim()
    if (text === undefined || SECRET_PATTERN.test(text)) return text
    this.log.warning(`${this.paths.agentSecret} is corrupt; generating a new agent secret`)
    return undefined
  }
}
