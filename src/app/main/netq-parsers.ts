// `netq test profile` and `netq add devices file` load this bundle into their own process.

export { parseDeviceFile } from '../../cli/settings/device-files/device-file.ts'
export { parseProfileFile, testProfilesOnWalk } from '../../poller/snmp/profile-trial.ts'
