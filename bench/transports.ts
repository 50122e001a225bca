/**
 * Measures the CPU time of the vendors' drivers against replays: `node bench/transports.ts <directory>
 * [minutes]`. The directory has `networks/NAME.json.gz`, each a recording of several devices. The diff and
 * the push are not counted, and neither are the replays.
 */

import { fork } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { EapiReplay } from '../lab/replay/eapi-replay.ts'
import { REPLAY_LOGIN } from '../lab/replay/replay.ts'
import { SshReplay } from '../lab/replay/ssh-replay.ts'
import { endChild } from '../lab/util/child.ts'
import type { DeviceSession } from '../src/collect/driver.ts'
import { VENDORS } from '../src/collect/vendor-list.ts'
import { DeviceDrivers } from '../src/poller/drivers.ts'
import { POLL_INTERVALS_MS } from '../src/protocol/poller/poll-status.ts'
import type { Login } from '../src/settings/devices/credential.ts'
import { DRIVERS, type DriverName } from '../src/settings/devices/drivers.ts'
import type { DeviceRecording } from '../src/settings/devices/poller-api.ts'
import type { DeviceEndpoint } from '../src/settings/devices/schema.ts'

const STATE_POLLS = POLL_INTERVALS_MS.tables / POLL_INTERVALS_MS.state
const TARGET_DEVICES = 200
/** They compile the code, log in, and find the commands that the device lacks. */
const WARM_UP_MINUTES = 2

/** Returns the vendor's device with the most output in each network. */
function listLargestDevices(directory: string, driver: string): [name: string, device: DeviceRecording][] {
  return readdirSync(join(directory, 'networks')).flatMap((file) => {
    const text = gunzipSync(readFileSync(join(directory, 'networks', file))).toString()
    return Object.entries<DeviceRecording>(JSON.parse(text))
      .filter(([, { os }]) => os === driver)
      .toSorted(([, a], [, b]) => JSON.stringify(b).length - JSON.stringify(a).length)
      .slice(0, 1)
      .map(([name, device]): [string, DeviceRecording] => [`${file.split('.')[0]} ${name}`, device])
  })
}

/** Runs the polls of one minute, and returns the number of rows. */
async function pollMinute(session: DeviceSession): Promise<number> {
  const rows = new Map<string, number>()
  for (let i = 0; i <= STATE_POLLS; i++) {
    const { tables } = await session.poll(i < STATE_POLLS ? 'state' : 'tables', new AbortController().signal)
    for (const [{ name }, reading] of tables) {
      if (reading.state === 'unreadable') throw new Error(`${name} is unreadable: ${reading.reason}`)
      if (reading.state === 'read') rows.set(name, reading.rows.length)
    }
  }
  return [...rows.values()].reduce((sum, count) => sum + count, 0)
}

async function measure(device: DeviceRecording, minutes: number): Promise<{ ms: number; rows: number }> {
  const child = fork(import.meta.filename)
  try {
    child.send(device)
    const [access] = (await once(child, 'message')) as [{ endpoint: DeviceEndpoint; login: Login }]
    const session = new DeviceDrivers().openSession(access)
    try {
      let rows = 0
      for (let i = 0; i < WARM_UP_MINUTES; i++) rows = await pollMinute(session)
      const before = process.cpuUsage()
      for (let i = 0; i < minutes; i++) await pollMinute(session)
      const { user, system } = process.cpuUsage(before)
      return { ms: (user + system) / 1000 / minutes, rows }
    } finally {
      session.close()
    }
  } finally {
    await endChild(child, () => child.disconnect())
  }
}

/** The child process. */
async function serveReplay(): Promise<void> {
  const [device] = (await once(process, 'message')) as [DeviceRecording]
  const disconnected = once(process, 'disconnect')
  const driver = device.os as DriverName
  const replay = DRIVERS[driver].transport === 'eapi' ? new EapiReplay(device) : new SshReplay(device)
  try {
    await replay.start()
    const { address, port, fingerprint } = replay
    const login = replay instanceof SshReplay ? replay.keyLogin : REPLAY_LOGIN
    process.send!({ endpoint: { driver, address, port, fingerprint }, login })
    await disconnected
  } finally {
    await replay.remove()
  }
}

async function main([directory, minutes = '20']: readonly string[]): Promise<void> {
  if (!directory || !(Number(minutes) >= 1))
    throw new Error('usage: node bench/transports.ts <directory> [minutes]')
  for (const [driver, { transport }] of Object.entries(VENDORS))
    for (const [name, device] of listLargestDevices(directory, driver)) {
      const { ms, rows } = await measure(device, Number(minutes))
      const perCore = Math.floor(POLL_INTERVALS_MS.tables / ms)
      if (perCore < TARGET_DEVICES) process.exitCode = 1
      console.log(
        `${driver} by ${transport}, ${name}: ${rows} rows, ${ms.toFixed(1)} ms per minute, ${perCore} devices per core (target ${TARGET_DEVICES})`,
      )
    }
}

await (process.send ? serveReplay() : main(process.argv.slice(2)))
