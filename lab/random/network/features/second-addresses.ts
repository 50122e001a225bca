import { listSpareAddresses } from '../draft.ts'
import { hasExtendedMix } from '../mix.ts'
import type { Feature } from './feature.ts'

/** Past the addresses of the largest LAN, and those that a change gives them. */
const ADDRESS_OFFSET = 16

/** Hosts have a second address in their subnet, which is an endpoint like the first. */
export const secondAddresses: Feature = {
  name: 'second-addresses',
  share: 0.4,
  isPossible: hasExtendedMix,
  apply(draft) {
    for (const host of draft.pickSome('second address', draft.hosts)) {
      const { member } = draft.listMemberships(host)[0]!
      member.addresses = [...member.addresses, ...listSpareAddresses(member, ADDRESS_OFFSET)]
    }
  },
}
