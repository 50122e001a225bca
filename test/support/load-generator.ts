import { join } from 'node:path'
import { LabServer } from '../../lab/cluster/server.ts'
import { createSyntheticAgent, SHORT_SEGMENTS } from '../../lab/cluster/synthetic-agent.ts'
import { NaiveWriter } from '../../lab/faults/testbed/naive-writer.ts'
import { WriteRecorder } from '../../lab/verify/recorder.ts'
import type { LoadCalls, LoadOptions } from './load.ts'

export interface LoadGenerator extends LoadCalls {
  stop(): Promise<void>
}

/** Starts agents or naive writers in this process, and records their writes. */
export function startLoadGenerator(options: LoadOptions): LoadGenerator {
  const history = new WriteRecorder()
  const hosts = Array.from({ length: options.count }, (_, i) => `${options.kind}${(options.first ?? 1) + i}`)

  const agents =
    options.kind === 'agent'
      ? hosts.map((host) => {
          const root = join(options.folder, host)
          return createSyntheticAgent({
            ...SHORT_SEGMENTS,
            host,
            root,
            servers: options.servers,
            changesPerSecond: 40,
            history,
          })
        })
      : []
  const writers =
    options.kind === 'plain'
      ? hosts.map(
          (host) =>
            new NaiveWriter(host, options.servers, {
              replicas: options.replicas ?? 0,
              watch: history.watch(host),
            }),
        )
      : []

  for (const { agent } of agents) agent.start()
  for (const writer of writers) writer.start()

  return {
    acknowledged: () => history.acknowledged(),
    acknowledgedSince: (time) => history.acknowledgedSince(time),
    complete: () => history.complete(),
    longestGap: (from, to) => history.longestGap(from, to),
    replayed: () => agents.reduce((sum, { agent }) => sum + agent.replayed, 0),
    quiet: async () => {
      for (const { pause } of agents) pause()
      await Promise.all(writers.map((writer) => writer.stop()))
    },
    resume: () => {
      for (const { resume } of agents) resume()
      for (const writer of writers) writer.start()
    },
    check: (name, address, root) => history.check(new LabServer(name, address, root)),
    stop: async () => {
      await Promise.all([
        ...agents.map(({ agent }) => agent.stop()),
        ...writers.map((writer) => writer.stop()),
      ])
    },
  }
}
