import { onTestFinished } from 'vitest'
import { findNetworkBlocker, type LabNetwork } from '../../lab/cluster/netns.ts'
import { skip } from '../setup/skip.ts'
import { FailoverRig } from './failover-rig.ts'
import { useSharedFixture } from './shared-fixture.ts'

/** The current test's cluster and, if it runs in namespaces, its network. */
export let rig: FailoverRig
export let network: LabNetwork

/**
 * Shares one cluster among the tests of a file, because forming it takes longer than most tests
 * (test/README.md). Each test inherits the state that the previous one left, so destructive
 * tests go last.
 * @param forms false leaves the servers for the tests to start
 */
export function useSharedRig({ forms = true } = {}): void {
  useSharedFixture({
    start: async () => {
      rig = FailoverRig.onLoopback()
      if (forms) await rig.form()
    },
    stop: () => rig.stop(),
  })
}

/** Shares one cluster in network namespaces; skips the tests if namespaces are unavailable. */
export function useSharedNamespacedRig(): void {
  const blocker = findNetworkBlocker()
  useSharedFixture({
    start: async () => {
      if (blocker !== undefined) skip(blocker)
      ;({ rig, network } = FailoverRig.inNamespaces())
      await rig.form()
    },
    stop: async () => rig?.stop(),
  })
}

/** Creates a cluster in network namespaces for the current test; skips it if namespaces are unavailable. */
export async function createNamespacedRig(): Promise<FailoverRig> {
  const blocker = findNetworkBlocker()
  if (blocker !== undefined) skip(blocker)
  const made = FailoverRig.inNamespaces()
  rig = made.rig
  network = made.network
  onTestFinished(() => made.rig.stop())
  await rig.form()
  return rig
}
