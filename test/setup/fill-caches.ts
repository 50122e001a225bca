/** Builds what the machines tier would otherwise build in its first test. */
import { ensureBaseImage, findMachineBlocker } from '../../lab/machines/base-image.ts'
import { buildRelease, PREVIOUS_RELEASE_COMMIT } from '../support/release.ts'

if (findMachineBlocker() === undefined) {
  ensureBaseImage()
  buildRelease(PREVIOUS_RELEASE_COMMIT)
}
