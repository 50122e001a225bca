import type { LabServer } from '../../lab/cluster/server.ts'
import type { ClusterSecrets } from '../../src/base/config/secrets.ts'
import {
  NOTIFIER_USER,
  READER_USER,
  REDIS_PORT,
  REPLICA_USER,
  SENTINEL_PORT,
  SENTINEL_USER,
} from '../../src/store/client/constants.ts'
import { connect } from './connection.ts'

/** Lists every login that derives from a cluster key. */
export const listLogins = ({ reader, notifier, replica, sentinel }: ClusterSecrets) => [
  { port: REDIS_PORT, login: { username: READER_USER, password: reader } },
  { port: REDIS_PORT, login: { username: NOTIFIER_USER, password: notifier } },
  { port: REDIS_PORT, login: { username: REPLICA_USER, password: replica } },
  { port: REDIS_PORT, login: { username: SENTINEL_USER, password: sentinel } },
  { port: SENTINEL_PORT, login: { username: SENTINEL_USER, password: sentinel } },
]

/** Tries every login on every server. @returns the distinct outcomes: `accepted`, `rejected` or an error */
export async function tryLogins(servers: readonly LabServer[], secrets: ClusterSecrets): Promise<string[]> {
  const outcomes = new Set<string>()
  for (const { address: host } of servers)
    for (const target of listLogins(secrets)) {
      try {
        ;(await connect({ host, ...target })).disconnect()
        outcomes.add('accepted')
      } catch (error) {
        const { message } = error as Error
        outcomes.add(message.includes('rejected the credentials') ? 'rejected' : message)
      }
    }
  return [...outcomes]
}
