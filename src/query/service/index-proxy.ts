import { once } from 'node:events'
import { MessageChannel, type MessagePort, type Worker } from 'node:worker_threads'
import type { IndexRequest, IndexSelection, IndexSource } from '../../store/read/key-index.ts'

interface IndexMessage {
  readonly indexRequest?: IndexRequest
  readonly replyPort: MessagePort
}

export type IndexSelector = (request: IndexRequest) => Promise<IndexSelection>

/** Gives a worker thread the use of the main thread's key index, which is too large to hold twice. */
export const createIndexProxy = (parent: MessagePort): IndexSource => ({
  async select(_, indexRequest) {
    const { port1, port2: replyPort } = new MessageChannel()
    parent.postMessage({ indexRequest, replyPort } satisfies IndexMessage, [replyPort])
    const [selection] = await once(port1, 'message')
    port1.close()
    return selection as IndexSelection
  },
})

/** Answers the proxy of a thread. After a failure, the thread scans, and reports any error of the store. */
export function serveIndexProxy(thread: Worker, select: IndexSelector): void {
  thread.on('message', async ({ indexRequest, replyPort }: IndexMessage) => {
    if (indexRequest) replyPort.postMessage((await select(indexRequest).catch(() => undefined)) ?? new Map())
  })
}
