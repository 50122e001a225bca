import { afterEach, beforeEach, onTestFinished } from 'vitest'
import { findNetworkBlocker, type LabNetwork } from '../../lab/cluster/netns.ts'
import { skip } from '../setup/skip.ts'
import { Ground } from './ground.ts'
import { oneForAll } from './shared.ts'

/** The current test's cluster and, if it runs in namespaces, its network. */
export let ground: Ground
export let network: LabNetwork

/** Gives each test its own loopback cluster, not yet started. */
export function groundForEach(): void {
  beforeEach(() => {
    ground = Ground.onLoopback()
  })
  afterEach(() => ground.stop())
}

/**
 * Shares one cluster among the tests of a file, because forming it takes longer than most tests
 * (docs/tests.md). Each test inherits the state that the previous one left, so destructive tests go last.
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

/** Shares one cluster in network namespaces; skips the tests if namespaces are unavailable. */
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

/** Creates a cluster in network namespaces for the current test; skips it if namespaces are unavailable. */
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
