import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { FakeSnmpAgent } from '../lab/snmp/fake-agent.ts'
import { V2C_LOGIN, V3_LOGIN } from '../lab/snmp/snmpd-config.ts'
import { endChild } from '../lab/util/child.ts'
import type { DeviceSession, PollResult } from '../src/collect/driver.ts'
import { snmpDriver } from '../src/poller/drivers.ts'
import { POLL_INTERVALS_MS } from '../src/protocol/poller/poll-status.ts'
import type { Bench } from './report.ts'
import { listSwitchObjects, SWITCH_ROWS } from './snmp-switch.ts'

const STATE_POLLS = POLL_INTERVALS_MS.tables / POLL_INTERVALS_MS.state
const TARGET_DEVICES = 500

export const snmp: Bench = {
  usage: '  snmp [trials] [--agents N]   CPU of the SNMP driver for a device of 55 ports, with v2c and v3',
  async run({ trials = 5, agents = 20 }, report) {
    const child = spawn(process.execPath, [join(import.meta.dirname, 'bench.js'), 'fake-switch'], {
      stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
    })
    try {
      const [port] = (await once(child, 'message')) as [number]
      for (const login of [V2C_LOGIN, V3_LOGIN]) {
        const endpoint = { driver: 'snmp', address: '127.0.0.1', port } as const
        const sessions = Array.from({ length: agents }, () => snmpDriver.open(endpoint, login))
        const devices = `${login.type}: devices per core`
        // The first round compiles the code, and reads what the driver remembers.
        for (let trial = 0; trial <= trials; trial++) {
          const before = process.cpuUsage()
          // One at a time, so that the process sleeps before each answer, as it does on a real network.
          for (const session of sessions) checkRows(await pollPeriod(session))
          const { user, system } = process.cpuUsage(before)
          const ms = (user + system) / 1000 / agents
          if (trial === 0) continue
          report.add(`${login.type}: CPU per device and minute`, 'ms', ms)
          report.addQuietly(devices, 'devices', POLL_INTERVALS_MS.tables / ms)
        }
        report.target(devices, report.quantile(devices, 0.5), TARGET_DEVICES, 'devices', 'more')
        for (const session of sessions) session.close()
      }
    } finally {
      await endChild(child)
    }
  },
}

/** Runs the polls of one minute. */
async function pollPeriod(session: DeviceSession): Promise<PollResult[]> {
  const results: PollResult[] = []
  for (let i = 0; i <= STATE_POLLS; i++)
    results.push(await session.poll(i < STATE_POLLS ? 'state' : 'tables', new AbortController().signal))
  return results
}

function checkRows(results: readonly PollResult[]): void {
  const readings = new Map(results.flatMap(({ tables }) => [...tables].map(([{ name }, one]) => [name, one])))
  for (const [name, rows] of Object.entries(SWITCH_ROWS)) {
    const reading = readings.get(name)
    if (reading?.state !== 'read' || reading.rows.length < rows)
      throw new Error(`${name} lacks rows: ${JSON.stringify(reading)?.slice(0, 200)}`)
  }
  if (results[0]?.counters?.size !== SWITCH_ROWS.link) throw new Error('counters are missing')
}

/** The entry point of the child process, whose CPU time is not counted. */
export async function runFakeSwitch(): Promise<number> {
  process.send!(await new FakeSnmpAgent(listSwitchObjects()).listen())
  await once(process, 'disconnect')
  return 0
}
