import { expect, onTestFinished, test } from 'vitest'
import { findNetworkBlocker } from '../../../lab/cluster/netns.ts'
import { listSentAlerts } from '../../../lab/snmp/device-commands.ts'
import { DeviceSite } from '../../../lab/snmp/device-site.ts'
import { addDevices } from '../../../lab/snmp/lab-device.ts'
import { skip } from '../../setup/skip.ts'

/** `npm run bench -- devices alerts` measures the times; this deadline only ends a hung test. */
const POLL = { timeout: 120_000, interval: 500 }

test('a lost link and a dead snmpd each give one alert, and a healthy device none', async () => {
  const blocker = findNetworkBlocker()
  if (blocker !== undefined) skip(blocker)
  const site = new DeviceSite(`nqt-${process.env.NETQ_TEST_RUN}-site-`, [{ sendsTraps: true }, {}, {}])
  onTestFinished(() => site.remove())
  const { netq, devices } = site
  await site.start('netq-history', 'netq-notifier')
  await addDevices(netq, devices)
  const listAlerts = async () =>
    (await listSentAlerts(netq)).map(({ state, summary }) => `${state}: ${summary}`).sort()
  const listStates = async () =>
    JSON.parse((await netq('show', 'devices', 'json')).out).devices.map(({ state }) => state)

  devices[0]!.setCarrier(false)
  await devices[1]!.snmpd.stop()
  await expect.poll(listAlerts, POLL).toEqual(['firing: sw01 swp1 is down', 'firing: sw02 is unreachable'])
  expect(await listStates()).toEqual(['ok', 'unreachable', 'ok'])

  devices[0]!.setCarrier(true)
  await devices[1]!.snmpd.start()
  await expect
    .poll(listAlerts, POLL)
    .toEqual([expect.stringMatching(/^resolved: sw01 /), expect.stringMatching(/^resolved: sw02 /)])
  expect(await listStates()).toEqual(['ok', 'ok', 'ok'])
}, 360_000)
