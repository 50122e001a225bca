import { ExecutionSlots, RequestQueue } from '../../http/request-queue.ts'
import type { QueryRequest } from '../../protocol/cluster/local-api.ts'
import type { QueryQueueClass } from '../../tables/core/table.ts'

/**
 * Clients give up sooner than a full queue drains: the relay after 58 s, and the CLI, the console and the
 * HTTPS port after 60 s. Replying first lets them report a busy server instead of a dead one.
 */
const QUEUE_DEADLINE_MS = 55_000
const MAX_WAITING = 60
/** History and SQL queries take longest. */
const SLOW_QUERY_LIMITS = { maxWaiting: 20, maxPerClient: 4, deadlineMs: QUEUE_DEADLINE_MS }

/** These mostly wait for the network, so they have slots of their own. */
export const MAX_CONCURRENT_SITE_QUERIES = 8

export type QueryQueues = Readonly<Record<QueryQueueClass | 'sites', RequestQueue>>

export const selectQueue = (queues: QueryQueues, { site }: QueryRequest, queryClass: QueryQueueClass) =>
  queues[site === undefined ? queryClass : 'sites']

/**
 * Decides when the queries of a netqd process run. A query waits once, in its listener's queue for its class.
 * The listeners take turns at the execution slots, so a flood on one cannot fill the queues of another.
 */
export class QueryScheduler {
  /**
   * Live queries run on the main thread. Their concurrency is low because a large response takes 30 MB, and
   * concurrent reads delay Redis's replies to Sentinel. Every other class runs in a worker thread.
   */
  private readonly slots = {
    now: new ExecutionSlots(4),
    compared: new ExecutionSlots(1),
    past: new ExecutionSlots(1),
    queried: new ExecutionSlots(1),
    continuous: new ExecutionSlots(1),
    topology: new ExecutionSlots(1),
    sites: new ExecutionSlots(MAX_CONCURRENT_SITE_QUERIES),
  }

  /** @param maxPerClient limit on a client's pending live queries, and separately on its checks */
  createQueues(maxPerClient: number): QueryQueues {
    const limits = { maxWaiting: MAX_WAITING, maxPerClient, deadlineMs: QUEUE_DEADLINE_MS }
    return {
      now: new RequestQueue(this.slots.now, limits),
      compared: new RequestQueue(this.slots.compared, limits),
      past: new RequestQueue(this.slots.past, SLOW_QUERY_LIMITS),
      queried: new RequestQueue(this.slots.queried, SLOW_QUERY_LIMITS),
      continuous: new RequestQueue(this.slots.continuous, SLOW_QUERY_LIMITS),
      topology: new RequestQueue(this.slots.topology, limits),
      sites: new RequestQueue(this.slots.sites, limits),
    }
  }
}
