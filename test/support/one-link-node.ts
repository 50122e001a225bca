import { basename } from 'node:path'
import { onTestFinished } from 'vitest'
import { createLabAgent } from '../../lab/cluster/synthetic-agent.ts'
import { readFileIfExists } from '../../src/base/platform/files.ts'
import { resolvePaths } from '../../src/base/platform/paths.ts'
import type { AgentStatusFile } from '../../src/protocol/cluster/local-api.ts'
import { findTable } from '../../src/tables/index.ts'
import type { TestCluster } from './cluster.ts'
import { until } from './until.ts'

const link = findTable('link')!

/** Starts a real agent with one interface and its own state directory. */
export function startOneLinkNode(
  cluster: TestCluster,
  host: string,
  root: string,
  ifname: string,
  servers = cluster.addresses.slice(0, 3),
) {
  const row = { ...Object.fromEntries(link.fields.map((field) => [field, null])), interface: ifname }
  let seen = 0
  const agent = createLabAgent({
    host,
    root,
    servers,
    heartbeatMs: 1000,
    createSource: ({ onRows }) => {
      const readAll = () => onRows(link, [row])
      return { start: readAll, readAll, stop: async () => {} }
    },
    observer: { acknowledged: (seq) => (seen = seq) },
  })
  let running = true
  const stop = async () => {
    if (running) await agent.stop()
    running = false
  }
  onTestFinished(stop)
  agent.start()
  const paths = resolvePaths(root)
  const status = () => {
    const text = readFileIfExists(paths.agentStatus)
    return text === undefined ? undefined : (JSON.parse(text) as AgentStatusFile)
  }
  return {
    paths,
    stop,
    status,
    acknowledged: () => seen,
    is: (state: AgentStatusFile['state']) =>
      until(`${basename(root)} is ${state}`, () => {
        if (status()?.state === state) return true
        throw new Error(status()?.sentence)
      }),
  }
}
