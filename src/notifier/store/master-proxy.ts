import type { NotifierPeerRequest, NotifierPeerResponse } from '../../protocol/cluster/peer.ts'
import type { MasterStoreOperations, NotifierStore } from './notifier-store.ts'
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
    async publishUnmigrated(version, text) {
      const isStored = await store.publishUnmigrated(version, text, await parseReceiverNames(text))
      if (isStored) await commit()
      return isStored
    },
    record: (records) => store.record(records),
  }
}

/** Creates a store that forwards each call to the master's cts-auth. */
export function createRemoteMasterStore(
  callMaster: (request: NotifierPeerRequest) => Promise<NotifierPeerResponse>,
): MasterStoreOperations {
  return {
    async settings() {
      const response = await callMaster({ do: 'settings' })
      if ('version' in response) return response
      throw new Error('the response from the master does not contain the notifier settings')
    },
    publishUnmigrated: async (version, text) =>
      'version' in (await callMaster({ do: 'publish', version, text })),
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
      return (await store.publishUnmigrated(request.version, request.text))
        ? { version: request.version + 1, text: request.text }
        : { stale: 'the notifier settings were changed concurrently' }
    case 'record':
      await store.record(request.records)
      return { recorded: true }
  }
}
