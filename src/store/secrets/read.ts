import type { SecretOwner } from '../../protocol/messages/lost-secrets.ts'
import { readStoredHashes } from '../migrations/read.ts'
import { SECRET_HASHES } from './fields.ts'
import { listLostSecrets, type SecretStoreHandle } from './records.ts'

/** Lists the objects of a store whose secret an operator has to enter again. */
export const readLostSecrets = async (store: SecretStoreHandle): Promise<SecretOwner[]> =>
  listLostSecrets(store.readKey(), await readStoredHashes(store, SECRET_HASHES))
