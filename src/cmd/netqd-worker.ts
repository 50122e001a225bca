import { parentPort, workerData } from 'node:worker_threads'
import type { Place } from '../query/service/executor.ts'
import { answerApart } from '../query/service/worker.ts'

answerApart(parentPort!, workerData as Place)
