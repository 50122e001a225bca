/** The identity of an accepted node, for clients of port 9002 that run no agent. A token is rate-limited. */

import { hash } from 'node:crypto'
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { readSecrets } from '../../src/base/config/secrets.ts'
import type { InstallPaths } from '../../src/base/platform/paths.ts'
import { deriveAgentLogin } from '../../src/protocol/access/agent-login.ts'
import { NODE_IDENTITY_HEADER, NODE_KEY_HEADER } from '../../src/protocol/access/read-access.ts'
import { buildStoreKeys } from '../../src/store/client/keys.ts'
import { until } from '../util/until.ts'
import { openAdminConnection } from './admin-connection.ts'
import type { LabServer } from './server.ts'
import { deriveLabSecret } from './store-client.ts'

const HOST = 'lab-reader'
const SECRET = deriveLabSecret(HOST)
const { readKey, verifiers } = deriveAgentLogin(SECRET)

export const LAB_READER_HEADERS = { [NODE_IDENTITY_HEADER]: HOST, [NODE_KEY_HEADER]: readKey }

/** Stores the login without a host, which would turn Rotten. */
export async function admitLabReader(master: LabServer): Promise<void> {
  await until(`${master.name} admits the lab's reader`, async () => {
    const keys = buildStoreKeys(readSecrets(master.paths)!.prefix)
    const digest = hash('sha1', SECRET)
    const redis = await openAdminConnection(master)
    try {
      await redis.hset(keys.owners, HOST, digest)
      await redis.hset(keys.logins, HOST, `${digest} ${verifiers}`)
      return true
    } finally {
      redis.disconnect()
    }
  })
}

/** Makes a node's netqd present that identity. */
export function writeLabReaderIdentity({ nodeIdentity }: InstallPaths): void {
  mkdirSync(dirname(nodeIdentity), { recursive: true })
  writeFileSync(nodeIdentity, `${HOST}\n${readKey}\n`)
}
