import { parentPort } from 'node:worker_threads'
import { ConfigError } from '../../base/config/config-error.ts'
import { ThreadChannel } from '../../base/platform/channel/thread-channel.ts'
import type { ParseCalls } from '../../settings/framework/server/parse-worker.ts'
import { runConfigurationTask } from '../../settings/framework/server/tasks.ts'
import { UPLOAD_PARSERS } from '../../settings/framework/server/upload-parsers.ts'

/** Worker thread of cts-auth that parses one uploaded file (settings/framework/server/parse-worker.ts). */
const tasks = { ...UPLOAD_PARSERS, configuration: runConfigurationTask }
new ThreadChannel<never, ParseCalls>(parentPort!).serve(async ({ kind, path, text }, reply) => {
  try {
    reply({ result: await tasks[kind](path, text) })
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error
    reply({ issues: error.issues })
  }
})
