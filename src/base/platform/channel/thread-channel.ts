import { type MessagePort, type Transferable, Worker } from 'node:worker_threads'
import { Channel, ChannelError } from './channel.ts'

const HEAP_POLL_INTERVAL_MS = 250

/** The calls in one direction. Both types are plain objects, to which the channel adds the key `id`. */
export interface CallTypes {
  readonly request: object
  readonly reply: object
}

export interface CallLimits {
  readonly timeoutMs?: number
  /**
   * Limit on the thread's heap, which is polled during the call. Use it for a thread that may allocate in
   * large steps, because V8 usually aborts the whole process when such a thread reaches `resourceLimits`.
   */
  readonly heapMib?: number
}

/** Must call `reply` once. An exception crashes the thread that runs the handler. */
export type CallHandler<Calls extends CallTypes> = (
  request: Calls['request'],
  reply: (message: Calls['reply'], transfer?: readonly Transferable[]) => void,
) => void | Promise<void>

/**
 * Concurrent calls in both directions between a thread and its parent. The parent passes the Worker, and the
 * thread its `parentPort`.
 */
export class ThreadChannel<Outgoing extends CallTypes, Incoming extends CallTypes = never> extends Channel<
  Outgoing['reply']
> {
  private readonly port: Worker | MessagePort
  /** The parent numbers its calls 1, 2, ... and the thread -1, -2, ..., so the sign identifies a reply. */
  private readonly idStep: number
  private lastId = 0
  private handler: CallHandler<Incoming> | undefined

  constructor(port: Worker | MessagePort) {
    super()
    this.port = port
    this.idStep = port instanceof Worker ? 1 : -1
    port.on('message', ({ id, ...message }: { readonly id: number }) => {
      if (Math.sign(id) === this.idStep) this.deliver(id, message)
      else void this.handler?.(message, (reply, transfer) => port.postMessage({ ...reply, id }, transfer))
    })
    port.on('error', (error) => this.end(new ChannelError('crash', error)))
    port.on('exit', () => this.end(new ChannelError('exit')))
  }

  /** Sets the handler for the calls of the other side. */
  serve(handler: CallHandler<Incoming>): void {
    this.handler = handler
  }

  /** Rejects with ChannelError. */
  async call(request: Outgoing['request'], limits: CallLimits = {}): Promise<Outgoing['reply']> {
    this.lastId += this.idStep
    const id = this.lastId
    this.port.postMessage({ ...request, id })
    const heapTimer = limits.heapMib === undefined ? undefined : this.watchHeap(id, limits.heapMib)
    try {
      return await this.waitFor(id, limits.timeoutMs)
    } finally {
      clearInterval(heapTimer)
    }
  }

  protected async kill(): Promise<void> {
    if (this.port instanceof Worker) await this.port.terminate()
    else this.port.close()
  }

  private watchHeap(id: number, heapMib: number): NodeJS.Timeout {
    return setInterval(async () => {
      // This fails if the thread has exited meanwhile.
      const heap = await (this.port as Worker).getHeapStatistics().catch(() => undefined)
      if (heap && heap.used_heap_size > heapMib * 2 ** 20 && this.isWaitingFor(id))
        this.end(new ChannelError('memory'), id)
    }, HEAP_POLL_INTERVAL_MS).unref()
  }
}
