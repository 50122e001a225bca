import { TRAP_PORT } from '../../src/protocol/poller/poll-status.ts'
import { type SnmpdOptions, V3_LOGIN } from './snmpd-config.ts'

const IF_OPER_STATUS = '.1.3.6.1.2.1.2.2.1.8'

/** Makes snmpd send its traps to each server, with linkDown and linkUp, for which it has to poll itself. */
export const sendTrapsTo = (servers: readonly string[]): Required<Omit<SnmpdOptions, 'logins'>> => ({
  trapSinks: servers.map((address) => ({ target: `${address}:${TRAP_PORT}`, login: V3_LOGIN })),
  lines: [
    'createUser monitor SHA lab-monitor-passphrase',
    'rouser monitor auth',
    'iquerySecName monitor',
    'notificationEvent linkDown .1.3.6.1.6.3.1.1.5.3',
    'notificationEvent linkUp .1.3.6.1.6.3.1.1.5.4',
    `monitor -r 1 -S -e linkDown down ${IF_OPER_STATUS} != 1`,
    `monitor -r 1 -S -e linkUp up ${IF_OPER_STATUS} == 1`,
  ],
})
