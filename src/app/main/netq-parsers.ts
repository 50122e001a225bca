// `netq test profile` and `netq add devices file` load this bundle into their own process.
export { parseProfileFile, testProfilesOnWalk } from '../../poller/snmp/profile-trial.ts'
export { parseDeviceFile } from '../../settings/devices/cli/device-file.ts'
