import { parentPort, workerData } from 'node:worker_threads'
import { ConfigError } from '../config/yaml-validation.ts'
import { runConfigurationTask } from '../settings/framework/server/tasks.ts'
import { UPLOAD_PARSERS } from '../settings/framework/server/upload-parsers.ts'

/** Worker thread of cts-auth that parses one uploaded file (settings/framework/server/parse-worker.ts). */
const tasks = { ...UPLOAD_PARSERS, configuration: runConfigurationTask }
const { kind, path, text } = workerData as { kind: keyof typeof tasks; path: string; text: string }
try {
  parentPort!.postMessage(await tasks[kind](path, text))
} catch (error) {
  if (!(error instanceof ConfigError)) throw error
  parentPort!.postMessage({ issues: error.issues })
}
