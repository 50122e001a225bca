import { isProcessSmall } from './memory.ts'
import type { QueryWorker } from './worker-client.ts'

/** A large process affords another thread as soon as that would be faster. */
const MAX_SHARING_WAIT_MS = { small: 3000, large: 300 }

/** The overview of the console asks for the topology and the history at once. */
const READY_THREADS = 2

type PoolWorker = Pick<QueryWorker, 'close' | 'isHeavy' | 'isStarted' | 'start'>

/**
 * Lets several kinds of task take turns in one thread, because each thread costs tens of megabytes. A task
 * that would wait for long moves to another. A thread that holds much data, such as the topology of a large
 * network, stays with the kind of task that loaded it.
 */
export class WorkerPool<W extends PoolWorker> {
  private readonly createWorker: () => W
  /** In the order of their creation, each with the kind of its last task. */
  private readonly workers = new Map<W, string | undefined>()
  private readonly running = new Map<W, Promise<unknown>>()

  constructor(createWorker: () => W) {
    this.createWorker = createWorker
  }

  /** Starts threads before they are needed, which saves their first tasks 0.3 s. For a large network. */
  keepReady(): void {
    while (this.workers.size < READY_THREADS) this.workers.set(this.createWorker(), undefined)
    for (const worker of this.workers.keys().take(READY_THREADS)) worker.start()
  }

  /** The caller runs one task of a kind at a time, which bounds the number of threads. */
  async run<T>(kind: string, task: (worker: W) => Promise<T>): Promise<T> {
    const isReady = (worker: W) => worker.isStarted && !this.running.has(worker)
    let isPatient = isProcessSmall() || !this.listUsable(kind).some(isReady)
    const { promise: timeout, resolve } = Promise.withResolvers<void>()
    const timer = setTimeout(
      () => {
        isPatient = false
        resolve()
      },
      MAX_SHARING_WAIT_MS[isProcessSmall() ? 'small' : 'large'],
    )
    const findBlocker = () => this.running.get(this.listUsable(kind)[0]!)
    while (isPatient && findBlocker()) await Promise.race([findBlocker(), timeout])
    clearTimeout(timer)
    const worker = this.listUsable(kind).find((one) => !this.running.has(one)) ?? this.createWorker()
    const result = task(worker).finally(() => this.running.delete(worker))
    this.workers.set(worker, kind)
    this.running.set(
      worker,
      result.catch(() => {}),
    )
    return result
  }

  close(): void {
    for (const worker of this.workers.keys()) worker.close()
  }

  private listUsable(kind: string): W[] {
    const all = [...this.workers.keys()]
    const own = all.filter((worker) => worker.isHeavy && this.workers.get(worker) === kind)
    return [...own, ...all.filter((worker) => !worker.isHeavy)]
  }
}
