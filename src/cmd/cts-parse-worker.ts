import { parentPort, workerData } from 'node:worker_threads'
import { ConfigError } from '../config/yaml-validation.ts'
import { UPLOAD_PARSERS, type UploadKind } from '../server/api/settings/upload-parsers.ts'

/** Worker thread of cts-auth that parses one uploaded file (server/api/settings/parse-worker.ts). */
const { kind, path, text } = workerData as { kind: UploadKind; path: string; text: string }
try {
  parentPort!.postMessage(await UPLOAD_PARSERS[kind](path, text))
} catch (error) {
  if (!(error instanceof ConfigError)) throw error
  parentPort!.postMessage({ issues: error.issues })
}
