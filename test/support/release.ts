/** The last release, from which a cluster upgrades one server at a time. */
export const LAST_RELEASE = { version: '0.5.0', commit: '978a9dc82', protocol: 22 } as const
