import type { NotifierPeerRequest, NotifierPeerResponse } from '../../cluster/definitions/peer.ts'
import {
  type MasterStoreOperations,
  type NotifierStore,
  VersionConflictError,
  type VersionedSettings,
} from './notifier-store.ts'
import { parseReceiverNames } from './settings-sync.ts'

/**
 * Adapts the local store, for use on the master itself.
 * @param commit makes the preceding writes survive a power loss
 */
export function createLocalMasterStore(
  store: NotifierStore,
  commit: () => Promise<void>,
): MasterStoreOperations {
  return {
    settings: () => store.settings(),
    async publish(version, text) {
      const published = await store.publish(version, text, await parseReceiverNames(text))
      await commit()
      return published
    },
    record: (records) => store.record(records),
  }
}

/** Creates a store that forwards each call to the master's cts-auth. */
export function createRemoteMasterStore(
  callMaster: (request: NotifierPeerRequest) => Promise<NotifierPeerResponse>,
): MasterStoreOperations {
  const requestSettings = async (request: NotifierPeerRequest): Promise<VersionedSettings> => {
    const response = await callMaster(request)
    if ('stale' in response) throw new VersionConflictError(response.stale)
    if (!('version' in response))
      throw new Error('the response from the master does not contain the notifier settings')
    return response
  }
  return {
    settings: () => requestSettings({ do: 'settings' }),
    publish: async (version, text) => (await requestSettings({ do: 'publish', version, text })).version,
    record: async (records) => {
      await callMaster({ do: 'record', records: [...records] })
    },
  }
}

/** Handles a request from `createRemoteMasterStore` on the master. */
export async function handleNotifierRequest(
  request: NotifierPeerRequest,
  store: MasterStoreOperations,
): Promise<NotifierPeerResponse> {
  switch (request.do) {
    case 'settings':
      return store.settings()
    case 'publish':
      try {
        const { text } = request
        return { version: await store.publish(request.version, text), text }
      } catch (error) {
        if (error instanceof VersionConflictError) return { stale: error.message }
        throw error
      }
    case 'record':
      await store.record(request.records)
      return { recorded: true }
  }
}
