import { parentPort, workerData } from 'node:worker_threads'
import type { ServerPathsAndAddress } from '../../query/service/executor.ts'
import { serveWorkerQueries } from '../../query/service/worker.ts'

serveWorkerQueries(parentPort!, workerData as ServerPathsAndAddress)
