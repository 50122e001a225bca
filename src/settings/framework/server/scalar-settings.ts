import type { FastifyInstance } from 'fastify'
import { fetchEnrollmentView } from '../../../access/api/enrollment.ts'
import { serveRoute } from '../../../base/http/serve-route.ts'
import { commandResults } from '../../../base/messages/command-results.ts'
import { ApiError, apiErrors, type ErrorValue } from '../../../base/messages/errors.ts'
import { pollCluster } from '../../../cluster/api/core/cluster-poll.ts'
import {
  type MasterForwardDeps,
  openLocalStore,
  replyFromLocalStore,
  replyWithCommandResults,
  type SettingView,
} from '../../../cluster/api/core/forward-to-master.ts'
import { requireProtocol } from '../../../cluster/api/core/require-protocol.ts'
import { readScalarSetting } from '../../../store/settings/scalar.ts'
import { fetchClearTextView, requireTlsReady } from '../../clear-text/section.ts'
import { fetchReadAccessView, requireReadAccessSupport } from '../../read-access/section.ts'
import { fetchStoreAccessView, requireLoginsReady } from '../../store-access/section.ts'
import { decodeScalarValue, type ScalarSetting } from '../scalar-setting.ts'
import { SCALAR_SETTINGS, type ScalarSettingName } from '../scalar-settings.ts'
import { editSection } from './edit-loop.ts'

interface SettingHooks {
  /** Throws ApiError if the cluster is not ready for the value. */
  requireReady?(deps: MasterForwardDeps, value: string): Promise<unknown>
  /** Replaces the output of `show`. */
  fetchView?(deps: MasterForwardDeps): Promise<SettingView>
}

/** For the settings that depend on the state of the cluster, or show more than their value. */
const HOOKS: Partial<Record<ScalarSettingName, SettingHooks>> = {
  'clear-text': {
    requireReady: async (deps, value) => value === 'refused' && requireTlsReady(deps),
    fetchView: fetchClearTextView,
  },
  'read-access': {
    // Opening must work during an outage, when operators need to read most.
    requireReady: async (deps, value) =>
      value !== 'open' && requireReadAccessSupport(await pollCluster(deps)),
    fetchView: fetchReadAccessView,
  },
  'store-access': {
    requireReady: async (deps, value) => value !== 'open' && requireLoginsReady(deps),
    fetchView: fetchStoreAccessView,
  },
  enrollment: { fetchView: fetchEnrollmentView },
}

/** Registers the routes that change and show each scalar setting. */
export function registerScalarSettingRoutes(server: FastifyInstance, deps: MasterForwardDeps): void {
  for (const setting of SCALAR_SETTINGS) {
    const { name, values, wire } = setting
    const { requireReady, fetchView = () => fetchValueView(deps, setting) } = HOOKS[name] ?? {}
    serveRoute(server, setting.routes.set, async ({ body }, reply) => {
      const value = decodeScalarValue(values, wire.toRequest, body)
      if (value === undefined) throw new ApiError(describeInvalidValue(setting))
      await requireProtocol(deps, setting.requiredProtocol)
      await requireReady?.(deps, value)
      await writeScalarSetting(deps, setting, value)
      const results = setting.describeChange?.(value) ?? [
        commandResults.create('setting-changed', { setting: name, value }),
      ]
      return replyWithCommandResults(reply, body, ...results)
    })
    if (!('show' in setting.commands)) continue
    serveRoute(server, setting.routes.show, async ({ body }, reply) =>
      replyFromLocalStore(deps, reply, body, await fetchView(deps)),
    )
  }
}

/** Stores the value of a scalar setting. Throws ApiError if the cluster has no master. */
export async function writeScalarSetting<V extends string>(
  deps: MasterForwardDeps,
  setting: ScalarSetting<V, ScalarSettingName>,
  value: NoInfer<V>,
): Promise<void> {
  await editSection(deps, ({ write }) => write(setting.name, setting.wire.toPeerRequest(value)))
  if (setting.wakesControlLoop) deps.controller.wakeUp()
}

const describeInvalidValue = ({ name, values, invalidCode }: ScalarSetting): ErrorValue =>
  invalidCode
    ? ({ code: invalidCode, facts: {} } as ErrorValue)
    : apiErrors.create('bad-setting', { setting: name, known: [...values] })

async function fetchValueView(deps: MasterForwardDeps, setting: ScalarSetting): Promise<SettingView> {
  const value = await readScalarSetting(await openLocalStore(deps), setting)
  const text = setting.formatValue?.(value) ?? `The ${setting.name} setting is ${value}.`
  return { json: () => ({ [setting.wire.jsonKey]: value }), text: () => `${text}\n` }
}
