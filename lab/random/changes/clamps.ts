import { IS_IN_GUEST } from '../guest/environment.ts'
import { CLAMP_TABLE } from '../network/features/clamped-tunnel.ts'
import type { ChangeFamily } from './candidate.ts'

/** The first fits the tunnel in both IP versions, and the second in neither. */
const FIXED_MSS_BYTES = [1200, 1400]

/** Removes the MSS clamp of a tunnel, or gives it a fixed size. */
export const clampChanges: ChangeFamily = {
  name: 'clamp',
  weight: 12,
  isExtended: true,
  async list({ read }) {
    if (IS_IN_GUEST || !(await read('nft list tables')).includes(CLAMP_TABLE)) return []
    const undo = 'restore-ruleset'
    const remove = `nft flush chain ${CLAMP_TABLE} forward`
    const fixed = FIXED_MSS_BYTES.map((mss) => ({
      summary: `clamp the MSS to ${mss}`,
      apply: `${remove}; nft add rule ${CLAMP_TABLE} forward tcp flags syn tcp option maxseg size set ${mss}`,
      undo,
    }))
    return [{ summary: 'remove the MSS clamp', apply: remove, undo }, ...fixed]
  },
}
