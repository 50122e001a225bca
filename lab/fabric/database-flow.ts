/** A real TCP server and client in the default fabric. They end with their nodes. */

import { quoteForShell } from '../../src/base/platform/install-location.ts'
import type { FabricNetwork } from './network.ts'

export const DATABASE = {
  client: 'server01',
  server: 'server04',
  leaf: 'leaf03',
  ip: '172.16.20.104',
  port: 5432,
}

const PID_FILE = '/run/database.pid'
const SCRIPTS = {
  server: `net.createServer((socket) => socket.on('error', () => {}).resume()).listen(${DATABASE.port})`,
  client: `setInterval(() => net.connect(${DATABASE.port}, '${DATABASE.ip}').on('error', () => {}).end('select 1'), 2000)`,
}

export async function startDatabase(fabric: FabricNetwork): Promise<void> {
  for (const role of ['server', 'client'] as const) {
    const command = [process.execPath, '-e', SCRIPTS[role]].map(quoteForShell).join(' ')
    await fabric
      .getNode(DATABASE[role])
      .script(`${command} </dev/null >/dev/null 2>&1 & echo $! >${PID_FILE}`)
  }
}

export async function stopDatabase(fabric: FabricNetwork): Promise<void> {
  await fabric.getNode(DATABASE.server).script(`kill $(cat ${PID_FILE})`)
}
