import { statSync } from 'node:fs'
import { readNodeApiToken } from '../../base/config/node-api-token.ts'
import { readFileIfExists } from '../../base/platform/files.ts'
import { errorMessage } from '../../base/platform/log.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import {
  NODE_IDENTITY_HEADER,
  NODE_KEY_HEADER,
  parseNodeHostname,
} from '../../protocol/access/read-access.ts'

/** The agent writes the identity when it starts, and normally enrolls within a second. */
const ENROLLING_MS = 10_000
const REPLACE_TOKEN_HINT =
  'To replace it, run: sudo netq config add api-token. To remove it: sudo netq config del api-token'

/** What a node presents with a query. */
export interface NodeCredentials {
  readonly headers: Readonly<Record<string, string>>
  /** True if the agent has just started, so that the servers may not know the node yet. */
  readonly isEnrolling: boolean
  /** Appended to a server's refusal: what only the node knows about its cause. */
  readonly advice?: string
}

type CredentialPaths = Pick<InstallPaths, 'nodeApiToken' | 'nodeIdentity'>

/** Returns the operator's API token if there is one, and else the identity that the agent has published. */
export function readNodeCredentials(paths: CredentialPaths): NodeCredentials {
  try {
    const token = readNodeApiToken(paths)
    if (token === undefined) return readAgentIdentity(paths)
    const advice = `This node presents the token in ${paths.nodeApiToken}. ${REPLACE_TOKEN_HINT}`
    return { headers: { authorization: `Bearer ${token}` }, isEnrolling: false, advice }
  } catch (error) {
    const advice = `This node cannot use ${paths.nodeApiToken} (${errorMessage(error)}). ${REPLACE_TOKEN_HINT}`
    return { ...readAgentIdentity(paths), advice }
  }
}

function readAgentIdentity({ nodeIdentity: path }: CredentialPaths): NodeCredentials {
  const anonymous = { headers: {}, isEnrolling: false }
  try {
    const text = readFileIfExists(path)
    if (text === undefined) return anonymous
    const [first = '', readKey = ''] = text.trim().split('\n')
    const hostname = parseNodeHostname(first)
    if (!hostname || !/^[\da-f]{64}$/.test(readKey)) throw new Error('it is corrupt')
    const isEnrolling = Math.abs(Date.now() - statSync(path).mtimeMs) < ENROLLING_MS
    return { headers: { [NODE_IDENTITY_HEADER]: hostname, [NODE_KEY_HEADER]: readKey }, isEnrolling }
  } catch (error) {
    const advice = `This node cannot use ${path} (${errorMessage(error)}). To recreate it, run: sudo netq config restart agent`
    return { ...anonymous, advice }
  }
}
