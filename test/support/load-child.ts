/**
 * Runs agents or naive writers in a separate process, which can be in any network namespace. The first
 * argument is the `LoadOptions` as JSON. Requests are {id, call, args} messages; responses are {id,
 * value|error}.
 */
import { join } from 'node:path'
import { LabServer } from '../../lab/cluster/server.ts'
import { createSyntheticAgent, SHORT_SEGMENTS } from '../../lab/cluster/synthetic-agent.ts'
import { NaiveWriter } from '../../lab/faults/testbed/naive-writer.ts'
import { WriteRecorder } from '../../lab/verify/recorder.ts'
import { errorMessage } from '../../src/base/platform/log.ts'
import type { LoadCalls, LoadOptions } from './load.ts'

const made = JSON.parse(process.argv[2]!) as LoadOptions
const history = new WriteRecorder()
const hosts = Array.from({ length: made.count }, (_, i) => `${made.kind}${(made.first ?? 1) + i}`)

const agents =
  made.kind === 'agent'
    ? hosts.map((host) => {
        const root = join(made.folder, host)
        return createSyntheticAgent({
          ...SHORT_SEGMENTS,
          host,
          root,
          servers: made.servers,
          changesPerSecond: 40,
          history,
        })
      })
    : []
const writers =
  made.kind === 'plain'
    ? hosts.map(
        (host) =>
          new NaiveWriter(host, made.servers, { replicas: made.replicas ?? 0, watch: history.watch(host) }),
      )
    : []

const calls: LoadCalls = {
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
  },
  check: (name, address, root) => history.check(new LabServer(name, address, root)),
}

process.on('message', async ({ id, call, args }: { id: number; call: keyof LoadCalls; args: never[] }) => {
  try {
    const value = await (calls[call] as (...args: never[]) => unknown)(...args)
    process.send!({ id, value })
  } catch (error) {
    process.send!({ id, error: errorMessage(error) })
  }
})
// The channel closes when the test finishes or dies.
process.on('disconnect', async () => {
  await Promise.all([...agents.map(({ agent }) => agent.stop()), ...writers.map((writer) => writer.stop())])
  process.exit()
})
for (const { agent } of agents) agent.start()
for (const writer of writers) writer.start()
