import { createHash } from 'node:crypto'
import { rmSync } from 'node:fs'
import {
  readAgentSecret,
  writeAgentSecret,
  writeNewAgentSecret,
} from '../../base/config/agent-secret-file.ts'
import { readFileIfExists } from '../../base/platform/files.ts'
import { errorMessage, type Logger } from '../../base/platform/log.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { formatAgentFingerprint } from '../../base/text/net/fingerprint.ts'
import type { AgentCredentials } from '../../store/ingest/session.ts'

type SecretPaths = Pick<InstallPaths, 'agentSecret' | 'agentNextSecret' | 'agentToken'>

/**
 * Proves that an agent owns its hostname: 256 random bits in a file that only root can read. The agent sends
 * the secret with each hello, and the store keeps its SHA-1.
 */
export class AgentSecret {
  private readonly paths: SecretPaths
  private readonly log: Logger
  private secret: string | undefined
  private nextSecret: string | undefined
  private isDiscarded = false

  constructor(paths: SecretPaths, log: Logger) {
    this.paths = paths
    this.log = log
  }

  /** Replaces the stored secret without ever sending it, because it was cloned from another machine. */
  discard(): void {
    this.isDiscarded = true
  }

  /** Undefined if the secret cannot be stored, because the agent would lose its hostname on restart. */
  credentials(): AgentCredentials | undefined {
    try {
      if (!this.isDiscarded) this.secret ??= this.load(this.paths.agentSecret)
      this.secret ??= this.generate()
      this.nextSecret = this.load(this.paths.agentNextSecret)
      const token = readFileIfExists(this.paths.agentToken)?.trim()
      return { secret: this.secret, token, nextSecret: this.nextSecret }
    } catch (error) {
      this.log.debug(`cannot read or store the agent secret: ${errorMessage(error)}`)
      return undefined
    }
  }

  /** Identifies the agent to operators, on the node and on the servers. Undefined without a secret. */
  get fingerprint(): string | undefined {
    const secret = this.nextSecret ?? this.secret
    return secret && formatAgentFingerprint(createHash('sha1').update(secret).digest('hex'))
  }

  /** Completes a rotation. After a failure the agent presents both secrets again, which does no harm. */
  replace(nextSecret: string): void {
    try {
      writeAgentSecret(this.paths.agentSecret, nextSecret)
      this.secret = nextSecret
      rmSync(this.paths.agentNextSecret, { force: true })
      this.log.info(`rotated the agent secret; the fingerprint is now ${this.fingerprint}`)
    } catch (error) {
      this.log.warning(`cannot store the rotated agent secret: ${errorMessage(error)}`)
    }
  }

  private generate(): string {
    if (this.isDiscarded) rmSync(this.paths.agentNextSecret, { force: true })
    return writeNewAgentSecret(this.paths.agentSecret)
  }

  private load(path: string): string | undefined {
    const secret = readAgentSecret(path)
    if (secret !== null) return secret
    if (path === this.paths.agentSecret) this.log.warning(`${path} is corrupt; generating a new agent secret`)
    return undefined
  }
}
