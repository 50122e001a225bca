import { DELIVERY_DEADLINE_MS } from '../../checkers/delivery.ts'
import { isReached } from '../../checkers/is-reached.ts'
import type { ExternalFault } from './external-fault.ts'

export const hangingNameServers: ExternalFault = {
  kind: 'name servers hang',
  hold: [20_000, 90_000],
  async begin({ testbed, print }, random) {
    const leaf = await testbed.startSwitch(testbed.leaf)
    const { server: master, label } = await testbed.pickVictim(random, 1)
    const isEverywhere = random.next() < 2 / 3
    const isFirstOnly = random.next() < 0.25
    const isRestarted = random.next() < 0.5
    const servers = isEverywhere ? testbed.memberServers : [master]
    const nameServers = servers.flatMap((server) =>
      testbed.getNameServers(server).slice(0, isFirstOnly ? 1 : undefined),
    )
    const countIgnored = () => nameServers.reduce((sum, { ignoredQueries }) => sum + ignoredQueries, 0)
    const ignoredBefore = countIgnored()
    for (const nameServer of nameServers) nameServer.isHanging = true
    // A notifier that has just started knows no earlier address to fall back on.
    if (isRestarted) await Promise.all(servers.map(({ services }) => services.restart('netq-notifier')))
    // The lookups for this page are still waiting when the page of the delivery check is due.
    const failure = leaf.failPorts()
    await isReached(() => countIgnored() > ignoredBefore, DELIVERY_DEADLINE_MS)
    return {
      target: `${isFirstOnly ? 'the first' : 'both'} of ${isEverywhere ? 'every server' : label}${isRestarted ? ', as the notifiers restart' : ''}`,
      heal() {
        for (const nameServer of nameServers) nameServer.isHanging = false
        failure.repair()
        print(`${countIgnored() - ignoredBefore} queries got no response`)
      },
    }
  },
}
