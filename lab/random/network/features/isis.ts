import { appendVrf, getLoopbackDevice } from '../draft.ts'
import { type Feature, formatSection } from './feature.ts'

const LINK_SETTINGS = ['isis network point-to-point', 'isis hello-interval 1', 'isis hello-multiplier 3']

/** IS-IS at level 2. LANs are passive. */
export const isis: Feature = {
  name: 'isis',
  share: 0.15,
  apply(draft) {
    const { versions } = draft.plan
    const activation = versions.map((version) => `${version === 4 ? 'ip' : 'ipv6'} router isis lab`)
    for (const router of draft.routers) {
      const defaults = versions.map((version) => `default-information originate ipv${version} level-2 always`)
      router.daemons.add('isisd')
      router.frr.push(
        formatSection(appendVrf('router isis lab', router), [
          ...['lsp-gen-interval 1', 'spf-interval 1', 'is-type level-2-only'],
          `net 49.0001.0000.0000.000${router.id}.00`,
          ...(draft.exit?.node === router ? defaults : []),
        ]),
        formatSection(`interface ${getLoopbackDevice(router)}`, [...activation, 'isis passive']),
        ...draft
          .listMemberships(router)
          .map(({ subnet, member }) =>
            formatSection(`interface ${member.device}`, [
              ...activation,
              ...(subnet.kind === 'link' ? LINK_SETTINGS : ['isis passive']),
            ]),
          ),
      )
    }
  },
}
