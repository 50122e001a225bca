/** `node fill-caches.ts image|releases` builds what the slow tiers would otherwise build in a test. */
import { buildCommit } from '../../lab/cluster/commit-build.ts'
import { ensureImageBase } from '../../lab/containers/image-base.ts'
import { ensureKubernetesProgram } from '../../lab/kubernetes/programs.ts'
import { findMachineBlocker } from '../../lab/machines/base-image.ts'
import { LAST_RELEASE } from '../support/release.ts'

if (process.argv[2] === 'releases') buildCommit(LAST_RELEASE.commit)
else if (findMachineBlocker() === undefined) {
  ensureImageBase()
  ensureKubernetesProgram('kube-proxy')
}
