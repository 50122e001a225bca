import { afterEach, beforeEach } from 'vitest'
import type { LabServer } from '../../lab/cluster/server.ts'
import { TestCluster } from './cluster.ts'
import { oneForAll } from './shared.ts'

/** The cluster that the test that runs works on. */
export let cluster: TestCluster

/** Each test of the file has a cluster of its own, to which agents push all the time. */
export function loadedClusterForEach(): void {
  beforeEach(async () => {
    cluster = new TestCluster()
    await cluster.form()
    await cluster.load()
  })
  afterEach(() => cluster.end())
}

/**
 * One cluster for all tests of the file, to which agents push all the time. Each test goes on with what the
 * one before has left.
 */
export function loadedClusterForAll(): void {
  oneForAll({
    start: async () => {
      cluster = new TestCluster()
      await cluster.form()
    },
    stop: () => cluster.end(),
  })
  beforeEach(() => cluster.load())
}

export const three = ['ts01', 'ts02', 'ts03'] as const

/** The server of this address. */
export function at(address: string): LabServer {
  return cluster.servers.find((server) => server.address === address)!
}
