import { parentPort } from 'node:worker_threads'
import { runConfigurationTask } from '../../admin/settings/worker-tasks.ts'
import type { ParseCalls } from '../../admin/uploads/parse-worker.ts'
import { UPLOAD_PARSERS } from '../../admin/uploads/parsers.ts'
import { ConfigError } from '../../base/config/config-error.ts'
import { ThreadChannel } from '../../base/platform/channel/thread-channel.ts'

/** Worker thread of cts-auth that parses uploaded files (admin/uploads/parse-worker.ts). */
const tasks = { ...UPLOAD_PARSERS, configuration: runConfigurationTask }
new ThreadChannel<never, ParseCalls>(parentPort!).serve(async ({ kind, path, text }, reply) => {
  try {
    reply({ result: await tasks[kind](path, text) })
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error
    reply({ issues: error.issues })
  }
})
