/** Decides how far each step of the setup is. What is unknown never counts as done. */

import { pluralize } from '../../../src/base/text/format/plurals-and-periods.ts'
import type { AgentsResponse } from '../../../src/protocol/alerts/network-verdict.ts'
import type { ConsoleClusterStatus } from '../../../src/protocol/console/console-api.ts'
import { readField } from './form-model.ts'
import { type Configuration, listObjects } from './section-model.ts'

export interface StepProgress {
  /** `impaired` is a step that was done, but whose result does not fully work now. */
  readonly state: 'done' | 'impaired' | 'open' | 'unknown'
  readonly text?: string
}

/** A source is undefined while it is loading, and after it has failed. */
interface SetupSources {
  readonly configuration: Configuration
  readonly agents: AgentsResponse['agents'] | undefined
  readonly cluster: Pick<ConsoleClusterStatus, 'formed' | 'state' | 'servers'> | undefined
}

type StepName = 'nodes' | 'channel' | 'probes' | 'flows' | 'cluster'

const UNKNOWN: StepProgress = { state: 'unknown' }
const toProgress = (isDone: boolean): StepProgress => ({ state: isDone ? 'done' : 'open' })

function assessNodes({ agents, cluster }: SetupSources): StepProgress {
  if (!agents) return UNKNOWN
  const fresh = agents.filter(({ status }) => status === 'Fresh').length
  const total = pluralize(agents.length, 'node')
  const text = `${fresh < agents.length ? `${fresh} of ${total}` : total} reporting.`
  if (!cluster) return { ...UNKNOWN, text }
  // A packaged server has an agent of its own.
  if (agents.length <= Math.max(1, cluster.servers.length)) return { state: 'open', text }
  return { state: fresh < agents.length ? 'impaired' : 'done', text }
}

function assessCluster({ cluster }: SetupSources): StepProgress {
  if (!cluster) return UNKNOWN
  if (!cluster.formed) return { state: 'open' }
  const text = `The cluster has ${pluralize(cluster.servers.length, 'server')}`
  return cluster.state === 'in order'
    ? { state: 'done', text: `${text}.` }
    : { state: 'impaired', text: `${text}. Its state is: ${cluster.state}.` }
}

export function assessSetup(sources: SetupSources): Record<StepName, StepProgress> {
  const { configuration } = sources
  const channels = listObjects(configuration.channels).length
  return {
    nodes: assessNodes(sources),
    channel:
      channels > 0 ? { state: 'done', text: `${pluralize(channels, 'channel')} added.` } : { state: 'open' },
    probes: toProgress(readField(configuration, 'settings.probes') === 'on'),
    flows: toProgress(readField(configuration, 'settings.flow-learning') === 'on'),
    cluster: assessCluster(sources),
  }
}
