import { afterEach, beforeEach, onTestFinished } from 'vitest'
import { findNetworkBlocker, type LabNetwork } from '../../lab/cluster/netns.ts'
import { skip } from '../setup/skip.ts'
import { Ground } from './ground.ts'
import { oneForAll } from './shared.ts'

/**
 * What the test that runs works on; and its network, where it has one of its own. Both change from test to
 * test.
 */
export let ground: Ground
export let network: LabNetwork

/** Each test of the file has a ground of its own on the loopback, on which nothing runs yet. */
export function groundForEach(): void {
  beforeEach(() => {
    ground = Ground.onLoopback()
  })
  afterEach(() => ground.stop())
}

/**
 * One cluster for all tests of the file, as to form one takes longer than most tests (docs/tests.md). Each
 * goes on with what the one before has left: whoever is the master by then. What leaves the cluster broken
 * comes last.
 */
export function groundForAll(): void {
  oneForAll({
    start: async () => {
      ground = Ground.onLoopback()
      await ground.form()
    },
    stop: () => ground.stop(),
  })
}

/** The same in network namespaces; the tests are skipped where there can be none. */
export function groundInNamespacesForAll(): void {
  const why = findNetworkBlocker()
  oneForAll({
    start: async () => {
      if (why !== undefined) skip(why)
      ;({ ground, network } = Ground.inNamespaces())
      await ground.form()
    },
    stop: async () => ground?.stop(),
  })
}

/** A cluster in network namespaces for the test that runs, which is skipped where there can be none. */
export async function groundInNamespaces(): Promise<Ground> {
  const why = findNetworkBlocker()
  if (why !== undefined) skip(why)
  const made = Ground.inNamespaces()
  ground = made.ground
  network = made.network
  onTestFinished(() => made.ground.stop())
  await ground.form()
  return ground
}
