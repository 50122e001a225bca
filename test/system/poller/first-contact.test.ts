import { once } from 'node:events'
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { SshReplay } from '../../../lab/replay/ssh-replay.ts'
import { createLog } from '../../../src/base/platform/log.ts'
import { DeviceDrivers } from '../../../src/poller/drivers.ts'
import { createRequestServer } from '../../../src/poller/request-server.ts'
import { readDevices } from '../../../src/store/settings/devices.ts'
import { buildJunosSwitch } from '../../support/routed-switches.ts'
import { startThresholdStore } from '../../support/threshold-store.ts'

test('a jump host is confirmed before its login, and then the device behind it', async () => {
  const store = await startThresholdStore()
  onTestFinished(() => store.stop())
  mkdirSync(dirname(store.paths.pollerSocket), { recursive: true })
  const poller = createRequestServer(new DeviceDrivers(), createLog('test', 'error'))
  await once(poller.listen(store.paths.pollerSocket), 'listening')
  onTestFinished(() => poller.close().closeAllConnections())
  const device = new SshReplay(buildJunosSwitch())
  const settings = ['DisableForwarding no']
  const bastion = new SshReplay({ os: 'linux', transport: 'ssh', commands: {} }, { settings })
  for (const [name, host] of Object.entries({ fabric: device, bastion })) {
    onTestFinished(() => host.remove())
    await host.start()
    const path = join(store.paths.root, name)
    writeFileSync(path, host.keyLogin.key)
    await store.netq(`add credential ${name} ssh-key user ${host.keyLogin.user} file ${path}`)
  }
  const route = `port ${device.port} jump 127.0.0.1:${bastion.port} jump-credential bastion`
  const add = `add device 127.0.0.1 credential fabric driver junos name sw1 ${route}`
  const loginsAtQuestions: number[][] = []
  const confirm = async () => {
    loginsAtQuestions.push([bastion.logins, device.logins])
    return true
  }
  expect(await store.netq(add, confirm)).toMatchObject({ status: 0 })
  expect(loginsAtQuestions).toEqual([
    [0, 0],
    [1, 0],
  ])
  expect(await readDevices(store.handle)).toMatchObject([
    { fingerprint: device.fingerprint, jumpFingerprint: bastion.fingerprint },
  ])

  await store.netq('del device sw1')
  const pinned = `${add} fingerprint ${device.fingerprint} jump-fingerprint`
  const { logins } = bastion
  expect(await store.netq(`${pinned} ${device.fingerprint} yes`)).toMatchObject({ status: 1 })
  expect(bastion.logins).toBe(logins)
  expect(await store.netq(`${pinned} ${bastion.fingerprint}`)).toMatchObject({ status: 0 })
})
