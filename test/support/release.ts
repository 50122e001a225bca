import { PROTOCOL_VERSIONS } from '../../src/base/protocol/version.ts'

/** Newest first. `readAccess` is that of a new cluster. */
const ALL_RELEASES = [
  { version: '0.4.0', commit: '0b80cb52', protocol: PROTOCOL_VERSIONS.configuration, readAccess: 'enrolled' },
  { version: '0.3.0', commit: '3c1eb129', protocol: PROTOCOL_VERSIONS.logins, readAccess: 'enrolled' },
  { version: '0.2.0', commit: '857b161c', protocol: PROTOCOL_VERSIONS.alerts, readAccess: 'enrolled' },
  {
    version: '0.1.0',
    commit: '4e69027',
    protocol: PROTOCOL_VERSIONS.localAdministration,
    readAccess: 'open',
  },
] as const

/** The releases that the rolling upgrade starts from. CI sets the variable to leave out the oldest. */
export const RELEASES = ALL_RELEASES.filter(
  ({ version }) => !process.env.NETQ_TEST_OMIT_UPGRADES?.split(' ').includes(version),
)
