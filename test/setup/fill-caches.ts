/** Builds what the machines tier would otherwise build in its first test. */
import { ensureBaseImage, findMachineBlocker } from '../../lab/machines/base-image.ts'
import { buildRelease, RELEASES } from '../support/release.ts'

if (findMachineBlocker() === undefined) {
  ensureBaseImage()
  for (const { commit } of RELEASES) buildRelease(commit)
}
