import type { ApplyRequest } from '../../settings/framework/configuration.ts'
import { buildJsonSchema, exportDocument, formatDocument } from './document.ts'
import type { PlanInputs, StoredConfiguration } from './framework/section.ts'
import { planConfiguration } from './plan.ts'

export type ConfigurationTask =
  | { readonly request: ApplyRequest; readonly inputs: PlanInputs }
  | {
      readonly stored: StoredConfiguration
      readonly format: 'yaml' | 'json' | 'schema'
      readonly isAdministrator: boolean
    }

/** Runs in a worker thread, because a large file takes seconds, and cts-auth must not stall. */
export async function runConfigurationTask(_path: string, text: string): Promise<object> {
  const task = JSON.parse(text) as ConfigurationTask
  if ('request' in task) return planConfiguration(task.request, task.inputs)
  if (task.format === 'schema') return buildJsonSchema()
  const document = exportDocument(task.stored, task.isAdministrator)
  return task.format === 'json' ? document : { text: await formatDocument(document) }
}
