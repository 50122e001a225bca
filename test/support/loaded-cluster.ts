import { beforeEach } from 'vitest'
import type { LabServer } from '../../lab/cluster/server.ts'
import { TestCluster } from './cluster.ts'
import { useSharedFixture } from './shared-fixture.ts'

/** The current test's cluster. */
export let cluster: TestCluster

/** Shares one cluster under continuous load. Each test inherits the state that the previous one left. */
export function loadedClusterForAll(): void {
  useSharedFixture({
    start: async () => {
      cluster = new TestCluster()
      await cluster.form()
    },
    stop: () => cluster.end(),
  })
  beforeEach(() => cluster.load())
}

export const three = ['ts01', 'ts02', 'ts03'] as const

export function getServer(address: string): LabServer {
  return cluster.servers.find((server) => server.address === address)!
}
