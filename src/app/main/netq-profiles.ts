// `netq test profile` loads this bundle into its own process.
export { parseProfileFile, testProfilesOnWalk } from '../../poller/snmp/profile-trial.ts'
