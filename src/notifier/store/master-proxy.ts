import type { NotifierPeerRequest, NotifierPeerResponse } from '../../model/protocol/peer.ts'
import { parseReceiverNames } from './settings-sync.ts'
import {
  type MasterStore,
  type NotifierStore,
  VersionConflictError,
  type VersionedSettings,
} from './store.ts'

/** The store of this server, the master. */
export function createLocalMasterStore(store: NotifierStore): MasterStore {
  return {
    settings: () => store.settings(),
    publish: async (version, text) => store.publish(version, text, await parseReceiverNames(text)),
    record: (records) => store.record(records),
  }
}

/** The store of another server, whose cts-auth is asked. Rejects with its sentence. */
export function createRemoteMasterStore(
  ask: (question: NotifierPeerRequest) => Promise<NotifierPeerResponse>,
): MasterStore {
  const settingsBy = async (question: NotifierPeerRequest): Promise<VersionedSettings> => {
    const answer = await ask(question)
    if ('stale' in answer) throw new VersionConflictError(answer.stale)
    if (!('version' in answer))
      throw new Error('the response from the master does not contain the notifier settings')
    return answer
  }
  return {
    settings: () => settingsBy({ do: 'settings' }),
    publish: async (version, text) => (await settingsBy({ do: 'publish', version, text })).version,
    record: async (records) => {
      await ask({ do: 'record', records: [...records] })
    },
  }
}

/** The part of the master: does what another member asks with the store of otherMasterStore. */
export async function handleNotifierRequest(
  question: NotifierPeerRequest,
  store: MasterStore,
): Promise<NotifierPeerResponse> {
  switch (question.do) {
    case 'settings':
      return store.settings()
    case 'publish':
      try {
        const { text } = question
        return { version: await store.publish(question.version, text), text }
      } catch (error) {
        if (error instanceof VersionConflictError) return { stale: error.message }
        throw error
      }
    case 'record':
      await store.record(question.records)
      return { recorded: true }
  }
}
