import { appendVrf, getLoopbackDevice } from '../draft.ts'
import { type Feature, formatSection } from './feature.ts'

const NAMES = {
  4: { daemon: 'ospfd', process: 'ospf', command: 'ip ospf', timers: ['timers throttle lsa all 0'] },
  6: { daemon: 'ospf6d', process: 'ospf6', command: 'ipv6 ospf6', timers: [] },
}
const LINK_SETTINGS = [
  'network point-to-point',
  'hello-interval 1',
  'dead-interval 3',
  'retransmit-interval 1',
]

/** OSPFv2 and OSPFv3 in one area. LANs are passive. */
export const ospf: Feature = {
  name: 'ospf',
  share: 0.2,
  apply(draft) {
    for (const router of draft.routers)
      for (const version of draft.plan.versions) {
        const { daemon, process, command, timers } = NAMES[version]
        const addInterface = (device: string, settings: readonly string[]) => {
          const lines = [...settings, 'area 0'].map((line) => `${command} ${line}`)
          router.frr.push(formatSection(`interface ${device}`, lines))
        }
        router.daemons.add(daemon)
        router.frr.push(
          formatSection(appendVrf(`router ${process}`, router), [
            `${process} router-id 10.1.0.${router.id}`,
            ...['timers throttle spf 0 50 200', 'timers lsa min-arrival 0', ...timers],
            ...(draft.exit?.node === router ? ['default-information originate'] : []),
          ]),
        )
        addInterface(getLoopbackDevice(router), ['passive'])
        for (const { subnet, member } of draft.listMemberships(router))
          addInterface(member.device, subnet.kind === 'link' ? LINK_SETTINGS : ['passive'])
      }
  },
}
