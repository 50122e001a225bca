import { execFileSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { onTestFinished, test } from 'vitest'
import { findNetworkBlocker } from '../../../lab/cluster/netns.ts'
import { DeviceSite } from '../../../lab/snmp/device-site.ts'
import { addDevices } from '../../../lab/snmp/lab-device.ts'
import { toLoginArguments, V3_LOGIN } from '../../../lab/snmp/snmpd-config.ts'
import { skip } from '../../setup/skip.ts'
import { createOutputWaiter } from '../../support/output-waiter.ts'

/** snmpd has no supplies, so its ports stand in for them. */
const PROFILE = `profiles:
  lab:
    match: [.1.3.6.1.4.1.8072]
    sensors:
      - type: psu
        name: 1.3.6.1.2.1.2.2.1.2
        where: [{ oid: 1.3.6.1.2.1.2.2.1.2, is: [swp*] }]
        state: 1.3.6.1.2.1.2.2.1.8
        states: { 1: ok, other: bad (no input) }
`

test("an operator's profile is tried on snmpd and on its walk, and then polled", {
  timeout: 240_000,
}, async () => {
  const blocker = findNetworkBlocker()
  if (blocker !== undefined) skip(blocker)
  const site = new DeviceSite(`nqt-${process.env.NETQ_TEST_RUN}-pr-`, [{}])
  onTestFinished(() => site.remove())
  await site.start()
  const [device] = site.devices
  device.setCarrier(false)
  await addDevices(site.netq, site.devices)
  const waitFor = createOutputWaiter(site.netq)
  const file = join(site.server.paths.root, 'profile.yml')
  const walk = join(site.server.paths.root, 'walk.txt')
  writeFileSync(file, PROFILE.replace('other: bad', 'other: broken'))
  for (const line of [`test profile file ${file} device sw01`, `apply ${file}`])
    await waitFor(line, /line 9: .*a state is ok.*Nothing was/s)
  writeFileSync(file, PROFILE)
  const found =
    /Profiles: lab.*memory +- +[\d.]+ %.*psu +swp1 +- +bad +its state is "no input"\npsu +swp2 +- +ok/s
  await waitFor(`test profile file ${file} device sw01`, found)
  const [program, ...inside] = site.network.inside(site.server.address)
  const argv = [...inside, 'snmpbulkwalk', '-On', '-t', '30', ...toLoginArguments(V3_LOGIN), device.address]
  const env = { PATH: process.env.PATH, MIBS: '' }
  writeFileSync(
    walk,
    ['1', '2', '25.2']
      .map((mib) => execFileSync(program, [...argv, `.1.3.6.1.2.1.${mib}`], { env }))
      .join(''),
  )
  await waitFor(`test profile file ${file} walk ${walk}`, found)
  await waitFor(`test profile walk ${file}`, /has no numeric sysObjectID/)

  await waitFor(`apply ${file}`, /\blab\b/)
  await waitFor('test profile device sw01', found)
  await waitFor('check sensors', /sw01 +swp1 .*no input/)
  await waitFor('sw01 show resource-util json', /"memoryUtilization": ?\d/)
  await waitFor('del profile lab', /\blab\b/)
  await waitFor('test profile device sw01', /Profiles: none/)
})
