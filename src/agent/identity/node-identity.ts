import { replaceFileForServiceGroup } from '../../base/platform/accounts.ts'
import { errorMessage, type Logger } from '../../base/platform/log.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { normalizeHostname } from '../../base/text/net/hostname.ts'
import { deriveAgentLogin } from '../../protocol/access/agent-login.ts'

interface NodeIdentityOptions {
  readonly paths: InstallPaths
  readonly host: string
  readonly log: Logger
}

/** Gives the node's netqd, which cannot read the agent's secret, an identity that can only read. */
export class NodeIdentityPublisher {
  private readonly options: NodeIdentityOptions
  private published: string | undefined
  private hasWarned = false

  constructor(options: NodeIdentityOptions) {
    this.options = options
  }

  /** Writes the file at the first call and when the secret changes. A failed write is tried again. */
  publish(secret: string): void {
    const { paths, host, log } = this.options
    const text = `${normalizeHostname(host)}\n${deriveAgentLogin(secret).readKey}`
    if (text === this.published) return
    try {
      replaceFileForServiceGroup(paths, paths.nodeIdentity, `${text}\n`)
      this.published = text
    } catch (error) {
      if (!this.hasWarned)
        log.warning(
          `cannot write ${paths.nodeIdentity}; the servers may refuse this node's queries: ${errorMessage(error)}`,
        )
      this.hasWarned = true
    }
  }
}
