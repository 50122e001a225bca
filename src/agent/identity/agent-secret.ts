import { createHash, randomBytes } from 'node:crypto'
import { readFileIfExists, replaceFile } from '../../platform/files.ts'
import { errorMessage, type Logger } from '../../platform/log.ts'
import type { InstallPaths } from '../../platform/paths.ts'
import type { AgentCredentials } from '../../store/ingest/session.ts'
import { formatAgentFingerprint } from '../../text/net/fingerprint.ts'

const SECRET_PATTERN = /^[\w-]{43}$/
const OWNER_ONLY_MODE = 0o600

/**
 * Proves that an agent owns its hostname: 256 random bits in a file that only root can read. The agent sends
 * the secret with each hello, and the store keeps its SHA-1.
 */
export class AgentSecret {
  private readonly paths: Pick<InstallPaths, 'agentSecret' | 'agentToken'>
  private readonly log: Logger
  private secret: string | undefined
  private isDiscarded = false

  constructor(paths: Pick<InstallPaths, 'agentSecret' | 'agentToken'>, log: Logger) {
    this.paths = paths
    this.log = log
  }

  /** Replaces the stored secret without ever sending it, because it was cloned from another machine. */
  discard(): void {
    this.isDiscarded = true
  }

  /** Omits a secret that cannot be persisted, because the agent would lose its hostname on restart. */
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

  /** Identifies the agent to operators, on the node and on the servers. Undefined without a secret. */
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
