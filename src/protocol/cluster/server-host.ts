/** The agent that runs on a member, or on a former one. */
export interface ServerHost {
  readonly host: string
  /** The server's address, and the fingerprint of its identity. */
  readonly server: string
  readonly fingerprint: string
  /** The SHA-1 of the agent's secret. */
  readonly secret: string
}

export const formatServerHost = ({ server, fingerprint, secret }: ServerHost): string =>
  `${server} ${fingerprint} ${secret}`

/** @param records the hash `server-hosts` of the store */
export function parseServerHosts(records: Readonly<Record<string, string>>): ServerHost[] {
  return Object.entries(records).map(([host, record]) => {
    const [server = '', fingerprint = '', secret = ''] = record.split(' ')
    return { host, server, fingerprint, secret }
  })
}
