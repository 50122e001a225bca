/** Builds what the machines tier would otherwise build in its first test. */

import { buildCommit } from '../../lab/cluster/commit-build.ts'
import { ensureBaseImage, findMachineBlocker } from '../../lab/machines/base-image.ts'
import { RELEASES } from '../support/release.ts'

if (findMachineBlocker() === undefined) {
  ensureBaseImage()
  for (const { commit } of RELEASES) buildCommit(commit)
}
