import type { LoginEdit, LoginEditResult } from '../../protocol/access/agent-login.ts'
import { formatServerHost } from '../../protocol/cluster/server-host.ts'
import type { StoreHandle } from '../client/local-connection.ts'

/** The SHA-256 of an agent's Redis password, and of its node's read key. */
export interface StoredLogin {
  readonly passwordHash: string
  readonly readKeyHash: string
}

/** A hostname becomes part of an ACL rule, so it is checked again. */
const HOSTNAME_PATTERN = /^[a-z\d][a-z\d._-]{0,252}$/

/** Returns undefined unless the record is valid and belongs to the host's current owner. */
function parseLogin(record: string | null, owner: string | null | undefined): StoredLogin | undefined {
  const [, digest, passwordHash, readKeyHash] = /^(\S+) ([\da-f]{64}) ([\da-f]{64})$/.exec(record ?? '') ?? []
  return passwordHash && readKeyHash && digest === owner ? { passwordHash, readKeyHash } : undefined
}

export async function readLogin(
  { redis, keys }: StoreHandle,
  host: string,
): Promise<StoredLogin | undefined> {
  return parseLogin(...(await Promise.all([redis.hget(keys.logins, host), redis.hget(keys.owners, host)])))
}

export async function readLogins({ redis, keys }: StoreHandle): Promise<Map<string, StoredLogin>> {
  const [records, owners] = await Promise.all([redis.hgetall(keys.logins), redis.hgetall(keys.owners)])
  return new Map(
    Object.entries(records).flatMap(([host, record]) => {
      const login = HOSTNAME_PATTERN.test(host) && parseLogin(record, owners[host])
      return login ? [[host, login] as const] : []
    }),
  )
}

/** Changes whenever a login does. */
export const readLoginRevision = ({ redis, keys }: StoreHandle): Promise<string | null> =>
  redis.hget(keys.logins, '')

export const formatServerAgent = (agent: { server: string; secret: string; token: string }): string =>
  `${agent.server} ${agent.secret} ${agent.token}`

export async function writeLoginEdit(
  call: (name: string, ...args: string[]) => Promise<unknown>,
  edit: LoginEdit,
): Promise<LoginEditResult> {
  switch (edit.do) {
    case 'revoke':
      return { revoked: (await call('netq_revoke', edit.host)) as string[] }
    case 'record-server':
      return {
        readmitted: (await call('netq_server_agent', edit.fingerprint, formatServerAgent(edit))) as string[],
      }
    case 'enroll-server': {
      const reply = await call(
        'netq_enroll_server',
        edit.host,
        edit.secret,
        formatServerHost(edit),
        edit.owner,
      )
      return { isEnrolled: reply === 1 }
    }
    case 'revoke-server':
      return { revoked: (await call('netq_revoke_server', edit.fingerprint)) as string[] }
  }
}
