import { REDIS_CERT_SUBJECT } from '../../model/cluster/connections.ts'
import { readServiceAccount } from '../../platform/accounts.ts'
import { quarantineIfDirectory, readIfRegularFile, replaceFile } from '../../platform/files.ts'
import type { Paths } from '../../platform/paths.ts'
import type { ServerIdentity } from './identity.ts'
import { isSignedBy, issueCertificate } from './issue.ts'

/**
 * Makes the key and the certificate that Redis and Sentinel show (issue.ts), unless there are such of this
 * identity. Their user may read them.
 * @param warn is told what was damaged and is rewritten
 * @returns whether it was made: what runs shows the former one until it is restarted
 */
export function ensureRedisCertificate(
  paths: Paths,
  identity: ServerIdentity,
  warn: (message: string) => void = () => {},
): boolean {
  const existing = {
    key: readIfRegularFile(paths.storeKey) ?? '',
    chain: readIfRegularFile(paths.storeCertificate) ?? '',
  }
  if (isSignedBy(existing, identity, REDIS_CERT_SUBJECT)) return false
  const { key, chain } = issueCertificate(paths, identity, REDIS_CERT_SUBJECT)
  const account = readServiceAccount(paths)
  for (const path of [paths.storeKey, paths.storeCertificate]) quarantineIfDirectory(path, warn)
  replaceFile(paths.storeKey, key, 0o600, account)
  // The certificate is there last: an interrupted start makes a new pair rather than keeping half of one.
  replaceFile(paths.storeCertificate, chain, 0o644, account)
  return true
}
