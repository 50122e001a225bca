import { parentPort, workerData } from 'node:worker_threads'
import { parseCablingBlueprint } from '../config/cabling-blueprint.ts'
import { ConfigError } from '../config/yaml-validation.ts'

/** Worker thread of cts-auth that parses one blueprint (server/api/settings/blueprint-worker.ts). */
const { path, text } = workerData as { readonly path: string; readonly text: string }
try {
  parentPort!.postMessage(await parseCablingBlueprint(path, text))
} catch (error) {
  if (!(error instanceof ConfigError)) throw error
  parentPort!.postMessage({ issues: error.issues })
}
