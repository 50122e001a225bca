import type { FastifyInstance } from 'fastify'
import { serveRoute } from '../../http/serve-route.ts'
import { commandResults } from '../../protocol/messages/command-results.ts'
import type { ScalarSetting } from '../../settings/framework/scalar-setting.ts'
import { SCALAR_SETTINGS, type ScalarSettingName } from '../../settings/scalar-settings.ts'
import { readScalarSetting } from '../../store/settings/scalar.ts'
import {
  type MasterForwardDeps,
  openLocalStore,
  replyFromLocalStore,
  replyWithCommandResults,
  type SettingView,
} from '../core/forward-to-master.ts'
import { editSection } from './framework/edit-loop.ts'
import { scalarSettingHooks } from './handlers.generated.ts'

/** Registers the routes that change and show each scalar setting. */
export function registerScalarSettingRoutes(server: FastifyInstance, deps: MasterForwardDeps): void {
  for (const setting of SCALAR_SETTINGS) {
    const { name } = setting
    const hooks = scalarSettingHooks.find((candidate) => candidate.name === name)
    const { fetchView = () => fetchValueView(deps, setting) } = hooks ?? {}
    serveRoute(server, setting.routes.set, async ({ body, input: value }, reply) => {
      await writeScalarSetting(deps, setting, value)
      const results = setting.describeChange?.(value) ?? [
        commandResults.create('setting-changed', { setting: name, value }),
      ]
      return replyWithCommandResults(reply, body, ...results)
    })
    serveRoute(server, setting.routes.show, async ({ body }, reply) =>
      replyFromLocalStore(deps, reply, body, await fetchView(deps)),
    )
  }
}

/** Stores the value of a scalar setting. Throws ApiError if the cluster has no master. */
async function writeScalarSetting<V extends string>(
  deps: MasterForwardDeps,
  setting: ScalarSetting<V, ScalarSettingName>,
  value: NoInfer<V>,
): Promise<void> {
  const records = [{ hash: 'cluster', field: setting.name, text: value }]
  await editSection(deps, ({ write }) => write({ records }))
  deps.controller.wakeUp()
}

async function fetchValueView(deps: MasterForwardDeps, setting: ScalarSetting): Promise<SettingView> {
  const value = await readScalarSetting(await openLocalStore(deps), setting)
  const text = setting.formatValue?.(value) ?? `The ${setting.name} setting is ${value}.`
  const jsonKey = setting.name.replace(/-(\w)/g, (_, letter: string) => letter.toUpperCase())
  return { json: () => ({ [jsonKey]: value }), text: () => `${text}\n` }
}
